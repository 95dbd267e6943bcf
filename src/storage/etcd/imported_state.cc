#include "src/storage/etcd/imported_state.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/mvcc/kv_hash.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/tables/alarm_table.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/lease_table.h"
#include "src/storage/tables/member_table.h"

namespace stele::storage {
namespace {

absl::Status DeleteTable(const EngineSnapshot& store, char table, WriteBatch* batch) {
  const std::unique_ptr<Iterator> records = store.NewIterator(Family::kMeta, TableEnd(table));
  for (records->Seek(std::string(1, table)); records->Valid(); records->Next()) {
    batch->Delete(Family::kMeta, records->key());
  }
  return records->status();
}

absl::Status WriteMembersAndFlush(const stelepb::ImportedState& state, const StoredState& record,
                                  Engine* engine, WriteBatch* batch) {
  for (const std::uint64_t id : state.removed()) WriteRemoval(id, batch);
  for (const stelepb::MemberRecord& member : state.members()) {
    WriteMember(member, batch);
    // A member that joins with an empty log takes the initial members for voters.
    if (!member.is_learner() && !member.name().empty()) WriteFounder(member, batch);
  }
  WriteHistoryId(state.origin().history_id(), batch);
  batch->Put(Family::kMeta, kStateKey, EncodeStoredState(record));
  STELE_TRY(engine->Write(batch));
  return engine->Flush();
}

}  // namespace

absl::StatusOr<StoredState> ReadStateRecord(const EngineSnapshot& store) {
  STELE_TRY_ASSIGN(const std::optional<std::string> bytes, store.Get(Family::kMeta, kStateKey));
  return bytes.has_value() ? DecodeStoredState(bytes.value_or("")) : StoredState();
}

absl::StatusOr<stelepb::ImportedState> DescribeImport(const EngineSnapshot& store, bool with_hash) {
  STELE_TRY_ASSIGN(const StoredState record, ReadStateRecord(store));
  stelepb::ImportedState state;
  state.set_revision(record.current_revision);
  state.set_compact_revision(record.compact_revision);
  if (with_hash) {
    STELE_TRY_ASSIGN(const KvHash hash,
                     HashKeyValues(store, 0, record.current_revision, record.compact_revision));
    state.set_kv_hash(hash.hash);
  }
  STELE_TRY_ASSIGN(const auto leases, ReadLeases(store));
  for (const LeaseChange& lease : leases) {
    stelepb::LeaseRecord* const added = state.add_leases();
    added->set_id(lease.id);
    added->set_granted_ttl_seconds(lease.ttl_seconds);
  }
  STELE_TRY_ASSIGN(const auto alarms, ReadAlarms(store));
  state.mutable_alarms()->Assign(alarms.begin(), alarms.end());
  AuthTable auth;
  STELE_TRY(auth.Open(store));
  state.mutable_auth()->set_enabled(auth.state()->enabled());
  state.mutable_auth()->set_revision(auth.state()->revision());
  for (const auto& [name, user] : auth.state()->users()) *state.add_users() = *user;
  for (const auto& [name, role] : auth.state()->roles()) *state.add_roles() = *role;
  return state;
}

std::string CompareImports(const stelepb::ImportedState& own,
                           const stelepb::ImportedState& source) {
  const auto differs = [](const char* what, auto here, auto there) {
    return fmt::format("{} is {} here and {} there", what, here, there);
  };
  if (own.revision() != source.revision()) {
    return differs("the revision", own.revision(), source.revision());
  }
  if (own.compact_revision() != source.compact_revision()) {
    return differs("the compact revision", own.compact_revision(), source.compact_revision());
  }
  if (own.kv_hash() != source.kv_hash()) return differs("HashKV", own.kv_hash(), source.kv_hash());
  const auto id = &stelepb::LeaseRecord::id;
  return std::ranges::equal(own.leases(), source.leases(), {}, id, id) ? "" : "the leases differ";
}

absl::Status AdoptImport(const stelepb::ImportedState& state, Engine* engine) {
  const std::shared_ptr<const EngineSnapshot> store = engine->Snapshot();
  STELE_TRY_ASSIGN(StoredState record, ReadStateRecord(*store));
  const std::unique_ptr<WriteBatch> batch = engine->NewBatch();
  // Each member has replayed another number of entries, which must leave no trace.
  record.applied = {{state.origin().last_index()}, {state.origin().term()}};
  record.digest = {};
  batch->Delete(Family::kMeta, kTermsKey);
  for (const char table : {kAlarmTable, kUserTable, kRoleTable}) {
    STELE_TRY(DeleteTable(*store, table, batch.get()));
  }
  LeaseTable leases;
  for (const stelepb::LeaseRecord& lease : state.leases()) {
    leases.Grant(lease.id(), lease.granted_ttl_seconds(), batch.get());
  }
  AlarmTable alarms;
  for (const etcdserverpb::AlarmMember& alarm : state.alarms()) alarms.Raise(alarm, batch.get());
  WriteAuth(state.auth(), {state.users().begin(), state.users().end()},
            {state.roles().begin(), state.roles().end()}, batch.get());
  return WriteMembersAndFlush(state, record, engine, batch.get());
}

absl::Status AdoptImportedMembers(const stelepb::ImportedState& state, Engine* engine) {
  return WriteMembersAndFlush(state, StoredState(), engine, engine->NewBatch().get());
}

}  // namespace stele::storage
