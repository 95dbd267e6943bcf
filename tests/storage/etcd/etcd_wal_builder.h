// Makes the files of an etcd WAL (src/storage/etcd/etcd_wal.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "proto/etcd_files.pb.h"
#include "src/raft/check.h"
#include "src/storage/file_system.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {

inline void WriteWholeFile(FileSystem* fs, const std::string& path, const std::string& bytes) {
  const auto file = fs->OpenForWrite(path);
  STELE_CHECK(file.ok() && (*file)->Truncate(0).ok());
  STELE_CHECK((*file)->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
}

// Of member 1 of cluster 9.
class EtcdWalBuilder {
 public:
  static constexpr char kFirstFile[] = "/0000000000000000-0000000000000000.wal";

  EtcdWalBuilder() { Cut(); }

  EtcdWalBuilder& Entry(std::uint64_t term, std::uint64_t index, const std::string& data = "",
                        etcdfilespb::Entry::Type type = etcdfilespb::Entry::NORMAL) {
    etcdfilespb::Entry entry;
    entry.set_type(type);
    entry.set_term(term);
    entry.set_index(index);
    entry.set_data(data);
    return Record(2, entry.SerializeAsString());
  }
  EtcdWalBuilder& State(std::uint64_t term, std::uint64_t commit) {
    etcdfilespb::HardState state;
    state.set_term(term);
    state.set_commit(commit);
    return Record(3, state.SerializeAsString());
  }
  EtcdWalBuilder& Snapshot(std::uint64_t term, std::uint64_t index,
                           const std::vector<std::uint64_t>& voters = {}) {
    etcdfilespb::WalSnapshot snapshot;
    for (const std::uint64_t id : voters) snapshot.mutable_config()->add_voters(id);
    snapshot.set_term(term);
    snapshot.set_index(index);
    return Record(5, snapshot.SerializeAsString());
  }
  EtcdWalBuilder& Record(std::int64_t type, const std::string& data) {
    crc_ = wal::ExtendCrc32c(crc_, data);
    etcdfilespb::WalRecord record;
    record.set_type(type);
    record.set_crc(crc_);
    record.set_data(data);
    const std::uint64_t size = record.ByteSizeLong();
    const std::uint64_t padding = (8 - size % 8) % 8;
    wal::AppendFixed(&bytes_, padding == 0 ? size : size | (0x80U | padding) << 56U);
    bytes_ += record.SerializeAsString() + std::string(padding, '\0');
    return *this;
  }

  // Begins the next file and returns the previous one.
  std::string Cut() {
    std::string previous = std::exchange(bytes_, "");
    etcdfilespb::WalOwner owner;
    owner.set_member_id(1);
    owner.set_cluster_id(9);
    Record(4, "").Record(1, owner.SerializeAsString());
    return previous;
  }
  const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
  std::uint32_t crc_ = 0;
};

}  // namespace stele::storage
