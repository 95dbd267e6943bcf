// etcd's WAL with any records and changed bytes, and its snapshot files with any content. Every
// entry of a WAL that is accepted can be read, and is applied or refused.
#include <string>

#include "src/raft/check.h"
#include "src/storage/etcd/etcd_members.h"
#include "src/storage/etcd/etcd_wal.h"
#include "src/storage/etcd/replay_etcd.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"
#include "tests/storage/etcd/etcd_wal_builder.h"

namespace stele::storage {
namespace {

std::string MakeWal(fuzz::Input* in) {
  EtcdWalBuilder log;
  for (int records = in->TakeByte() & 15; records > 0; --records) {
    const std::uint8_t kind = in->TakeByte();
    const std::uint64_t term = kind >> 4U;
    const std::uint64_t index = in->TakeByte();
    if ((kind & 3U) == 2) {
      log.State(term, index);
    } else if ((kind & 3U) == 3) {
      log.Snapshot(term, index);
    } else {
      log.Entry(term, index, std::string(in->TakeCounted()),
                static_cast<etcdfilespb::Entry::Type>(kind & 1U));
    }
  }
  std::string bytes = log.bytes();
  while (!in->empty()) {
    char& changed = bytes[in->TakeShort() % bytes.size()];
    changed = static_cast<char>(changed ^ in->TakeByte());
  }
  return bytes;
}

void ParseSnapshot(std::string_view json) {
  etcdfilespb::Snapshot snapshot;
  snapshot.set_v2_store_json(std::string(json));
  etcdfilespb::SnapshotFile file;
  file.set_snapshot(snapshot.SerializeAsString());
  file.set_crc(wal::Crc32c(file.snapshot()));
  const absl::Status status = ParseEtcdSnapshotFile(file.SerializeAsString()).status();
  STELE_CHECK(status.ok() || absl::IsDataLoss(status));
}

void Run(std::string_view input) {
  if (input.starts_with('{')) return ParseSnapshot(input);
  fuzz::Input in(input);
  sim::SimFileSystem fs(1);
  WriteWholeFile(&fs, EtcdWalBuilder::kFirstFile, MakeWal(&in));
  const absl::StatusOr<EtcdWal> log = EtcdWal::Open(&fs, "/");
  if (!log.ok()) return STELE_CHECK(absl::IsDataLoss(log.status()));
  MemEngine engine;
  const auto store = StateMachine::Open(&engine, {});
  EtcdMembers cluster;
  for (std::uint64_t index = log->first_index(); index <= log->last().index.value; ++index) {
    const absl::StatusOr<etcdfilespb::Entry> entry = log->Read(index);
    STELE_CHECK(entry.ok() && entry->index() == index);
    absl::Status status = ApplyToEtcdMembers(*entry, &cluster);
    if (status.ok()) status = ReplayEtcdEntry(*entry, 2, store->get());
    if (!status.ok()) return STELE_CHECK(absl::IsFailedPrecondition(status));
  }
}

const fuzz::Registration kTarget("etcd_wal", Run);

}  // namespace
}  // namespace stele::storage
