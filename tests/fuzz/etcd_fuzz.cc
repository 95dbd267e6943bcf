// What an etcd server kept: databases with any records and changed bytes. What is taken over is a
// store that can be opened, read and compacted.
#include <iterator>
#include <map>
#include <span>
#include <string>

#include "proto/mvcc.pb.h"
#include "src/raft/check.h"
#include "src/storage/etcd/import_etcd.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"
#include "tests/storage/etcd/bolt_pages.h"

namespace stele::storage {
namespace {

constexpr char kPath[] = "/db";
constexpr const char* kBuckets[] = {"key",       "lease",     "alarm", "meta",
                                    "authUsers", "authRoles", "auth"};

std::string RevisionBytes(std::uint64_t main, std::uint64_t sub, bool tombstone) {
  std::string bytes;
  AppendBigEndian64(main, &bytes);
  bytes += '_';
  AppendBigEndian64(sub, &bytes);
  if (tombstone) bytes += 't';
  return bytes;
}

// Changes that make sense by themselves, if not together.
void AddChange(fuzz::Input* in, std::uint64_t* main, BoltRecords* records) {
  const std::uint8_t kind = in->TakeByte();
  const std::uint64_t sub = kind & 3U;
  if (sub == 0) *main += 1 + (kind >> 6U);
  mvccpb::KeyValue kv;
  kv.set_key(std::string(1, static_cast<char>('a' + (kind >> 2U & 3U))));
  const bool tombstone = (kind & 16U) != 0;
  if (!tombstone) {
    kv.set_mod_revision(static_cast<std::int64_t>(*main));
    kv.set_create_revision(in->TakeByte());
    kv.set_version(in->TakeByte());
    kv.set_lease(in->TakeByte() & 3);
  }
  (*records)[RevisionBytes(*main, sub, tombstone)] = kv.SerializeAsString();
}

std::string MakeFile(fuzz::Input* in) {
  std::map<std::string, BoltRecords> buckets;
  std::uint64_t main = 1;
  for (int changes = in->TakeByte() & 31; changes > 0; --changes) {
    AddChange(in, &main, &buckets["key"]);
  }
  if (const std::uint8_t revision = in->TakeByte(); revision != 0) {
    buckets["meta"]["scheduledCompactRev"] = RevisionBytes(revision, 0, false);
  }
  for (int others = in->TakeByte() & 7; others > 0; --others) {
    BoltRecords& records = buckets[kBuckets[in->TakeByte() % std::size(kBuckets)]];
    const std::string key(in->TakeCounted());
    records[key] = in->TakeCounted();
  }
  std::string file = MakeBoltFile(buckets, {1024, 3, 2});
  while (!in->empty()) {
    char& changed = file[in->TakeShort() % file.size()];
    changed = static_cast<char>(changed ^ in->TakeByte());
  }
  return file;
}

void CheckStore(Engine* engine, std::int64_t revision) {
  const auto machine = StateMachine::Open(engine, {});
  STELE_CHECK(machine.ok() && (*machine)->View()->current_revision() == revision);
  const auto read = [&] {
    const std::shared_ptr<const ReadView> view = (*machine)->View();
    etcdserverpb::RangeRequest range;
    range.set_key(std::string(1, '\0'));
    range.set_range_end(range.key());
    etcdserverpb::RangeResponse all;
    STELE_CHECK(view->Range(range, &all).ok() && view->HashAll().ok());
    return all.SerializeAsString();
  };
  const std::string before = read();
  while (true) {
    const absl::StatusOr<bool> more = (*machine)->CompactStep();
    STELE_CHECK(more.ok());
    if (!*more) break;
  }
  STELE_CHECK(read() == before);
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::string bytes = MakeFile(&in);
  sim::SimFileSystem fs(1);
  STELE_CHECK((*fs.OpenForWrite(kPath))->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
  const absl::StatusOr<BoltFile> file = BoltFile::Open(&fs, kPath);
  if (!file.ok()) return STELE_CHECK(absl::IsDataLoss(file.status()));
  MemEngine engine;
  const absl::StatusOr<std::int64_t> revision = ImportEtcd(*file, &engine, [](std::uint64_t) {});
  if (absl::IsOutOfRange(revision.status())) return;  // the storage version of a later etcd
  if (!revision.ok()) return STELE_CHECK(absl::IsDataLoss(revision.status()));
  CheckStore(&engine, *revision);
}

const fuzz::Registration kTarget("etcd", Run);

}  // namespace
}  // namespace stele::storage
