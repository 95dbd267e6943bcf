// A SourceCopy of a store of Stele.
#include <optional>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/features/follow/source_copy.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/lease_table.h"

namespace stele::server {
namespace {

class StoreSnapshotCopy final : public SourceCopy {
 public:
  StoreSnapshotCopy(std::shared_ptr<const storage::EngineSnapshot> store, std::uint64_t bytes,
                    std::shared_ptr<const void> owner)
      : owner_(std::move(owner)), store_(std::move(store)), bytes_(bytes) {}

  absl::StatusOr<CopyHead> Head() const override {
    const absl::StatusOr<storage::StoredState> state = State();
    const auto leases = storage::ReadLeases(*store_);
    storage::AuthTable auth;
    for (const absl::Status& status : {state.status(), leases.status(), auth.Open(*store_)}) {
      if (!status.ok()) return status;
    }
    CopyHead head;
    head.compact_revision = state->compact_revision;
    head.is_compaction_finished = state->compaction.finished >= state->compact_revision;
    head.users.set_enabled(auth.state()->enabled());
    head.users.set_revision(auth.state()->revision());
    for (const auto& [name, user] : auth.state()->users()) *head.users.add_users() = *user;
    for (const auto& [name, role] : auth.state()->roles()) *head.users.add_roles() = *role;
    for (const storage::LeaseChange& lease : *leases) {
      head.leases.emplace_back().set_id(lease.id);
      head.leases.back().set_ttl_seconds(lease.ttl_seconds);
    }
    head.bytes = bytes_;
    return head;
  }

  absl::StatusOr<std::int64_t> ForEachChange(Visit visit) const override {
    STELE_TRY_ASSIGN(const storage::StoredState state, State());
    std::string end;
    storage::EncodeRevisionKey({state.current_revision + 1, 0}, &end);
    const auto changes = store_->NewIterator(storage::Family::kRev, end);
    for (changes->Seek(""); changes->Valid(); changes->Next()) {
      storage::Revision revision;
      storage::ChangeRecord change;
      if (!storage::DecodeRevisionKey(changes->key(), &revision) ||
          !storage::DecodeChange(changes->value(), revision, &change)) {
        return storage::DamagedRecord("change in a snapshot");
      }
      mvccpb::Event event;
      event.set_type(change.tombstone ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
      storage::FillKeyValue(change.key, change.meta, event.mutable_kv());
      event.mutable_kv()->set_mod_revision(revision.main);
      event.mutable_kv()->set_value(change.value.data(), change.value.size());
      STELE_TRY(visit(revision, &event));
    }
    if (!changes->status().ok()) return changes->status();
    return state.current_revision;
  }

 private:
  absl::StatusOr<storage::StoredState> State() const {
    STELE_TRY_ASSIGN(const auto bytes, store_->Get(storage::Family::kMeta, storage::kStateKey));
    return storage::DecodeStoredState(bytes.value_or(""));
  }

  const std::shared_ptr<const void> owner_;
  const std::shared_ptr<const storage::EngineSnapshot> store_;
  const std::uint64_t bytes_;
};

}  // namespace

std::unique_ptr<SourceCopy> CopyOfStore(std::shared_ptr<const storage::EngineSnapshot> store,
                                        std::uint64_t bytes, std::shared_ptr<const void> owner) {
  return std::make_unique<StoreSnapshotCopy>(std::move(store), bytes, std::move(owner));
}

}  // namespace stele::server
