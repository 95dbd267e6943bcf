// What continuous backup uses of its member.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>

#include "src/features/backup/archive/location.h"
#include "src/server/replication/apply_loop.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/host.h"
#include "src/storage/member/disk.h"

namespace stele::server {

using OpenLocation = std::function<absl::StatusOr<archive::Location>(const stelepb::BackupConfig&,
                                                                     const archive::Access&)>;

// All pointers outlive whoever gets this.
struct BackupMember {
  Host* host = nullptr;
  RaftLoop* raft = nullptr;
  ApplyLoop* apply = nullptr;
  Proposer* proposer = nullptr;
  Reader* reader = nullptr;
  Disk* disk = nullptr;
  std::string data_dir;
  // For temporary directories. The next start removes what is left in it.
  std::string store_dir;
  std::function<bool()> is_disk_short;
  // How much of the log, which is in memory, may wait for the archive.
  std::uint64_t hold_bytes = 0;
  OpenLocation open_location = archive::OpenLocation;
  const NodeFacts* facts = nullptr;
  std::uint64_t forced_index = 0;  // see DataOrigin
  // As archive::PackAuthorities; empty without managed TLS.
  std::function<std::string(const storage::ReadView&)> authorities;
  // For archive::ConfirmedMs.
  const std::atomic<std::int64_t>* source_seen_ms = nullptr;
};

}  // namespace stele::server
