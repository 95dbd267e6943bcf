// Reads and proposals in the member's own name, for threads that may wait. Each call returns after
// a few seconds at the latest; the outcome of a change is then unknown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/host.h"

namespace stele::server {

struct BlockingReplica {
  const NodeFacts* facts;
  Reader* reader;
  Proposer* proposer;
  MemberChanger* members;
  Host* host;

  // Linearizable.
  absl::StatusOr<Reader::View> Read() const;
  absl::Status Propose(stelepb::Command command) const;
  absl::Status ChangeMembers(stelepb::Command change) const;

  // With `if_version`, Aborted unless the setting has that version; 0: unless it is absent.
  absl::Status Put(const std::string& name, const std::string& value,
                   std::optional<std::uint64_t> if_version = std::nullopt) const;
  absl::Status Remove(const std::string& name) const;
};

std::optional<stelepb::Setting> FindSetting(const storage::ReadView& view, const std::string& name);

struct MemberUrls {
  std::vector<std::string> peers;
  std::vector<std::string> clients;
};

// The first client URL and all peer URLs of each member but `except`, voters first.
MemberUrls UrlsOfMembers(std::vector<stelepb::MemberRecord> members, std::uint64_t except = 0);

}  // namespace stele::server
