#include "src/server/follow/compacted_history.h"

#include <vector>

#include "src/base/status_macros.h"

namespace stele::server {
namespace {

absl::StatusOr<std::optional<mvccpb::KeyValue>> VersionAtCompaction(const storage::ReadView& view,
                                                                    const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_revision(view.compact_revision());
  etcdserverpb::RangeResponse found;
  STELE_TRY(view.Range(request, &found));
  if (found.kvs().empty()) return std::nullopt;
  return found.kvs(0);
}

// Whether the store may have deleted the key after etcd's `last` revision.
absl::StatusOr<bool> MayHaveDeleted(const storage::ReadView& view, const std::string& key,
                                    std::int64_t last) {
  if (HasCompactedAfter(view, last)) return true;
  std::vector<storage::EventBatch> batches;
  std::int64_t next = 0;
  STELE_TRY(view.ReadEvents(key, "", last + 1, /*with_prev_kv=*/false, /*bytes_max=*/1,
                            /*revisions_max=*/1, &batches, &next));
  return !batches.empty() && batches.front().revision == last + 1;
}

// Whether a history that has the event can lead to the version `ours`.
bool CanLeadTo(const mvccpb::Event& event, const mvccpb::KeyValue& ours) {
  const mvccpb::KeyValue& theirs = event.kv();
  if (ours.create_revision() > theirs.mod_revision()) return true;
  if (event.type() == mvccpb::Event::DELETE) return false;
  if (ours.mod_revision() <= theirs.mod_revision()) {
    return ours.SerializeAsString() == theirs.SerializeAsString();
  }
  return ours.create_revision() == theirs.create_revision() && ours.version() > theirs.version();
}

}  // namespace

// Of its compacted revisions, the store can still read the newest.
bool HasCompactedAfter(const storage::ReadView& view, std::int64_t last) {
  return last + 1 < view.compact_revision();
}

void RecentChanges::Add(const mvccpb::Event& event) {
  if (event.kv().mod_revision() < first || event.kv().mod_revision() > last) return;
  if (event.type() == mvccpb::Event::PUT) last_put = event.kv().mod_revision();
  newest[event.kv().key()] = event;
}

absl::StatusOr<CompactedComparison> CompareWithCompacted(const storage::ReadView& view,
                                                         const RecentChanges& changes,
                                                         std::int64_t oldest) {
  CompactedComparison result;
  // From a revision that differs on, all of etcd's puts are its clients'.
  const auto note_difference = [&](std::int64_t revision) {
    result.differs = true;
    result.has_client_writes |= changes.last_put >= revision;
  };

  for (const auto& [key, event] : changes.newest) {
    const bool is_put = event.type() == mvccpb::Event::PUT;
    STELE_TRY_ASSIGN(const std::optional<mvccpb::KeyValue> ours, VersionAtCompaction(view, key));
    if (!ours) {
      STELE_TRY_ASSIGN(const bool fits, is_put ? MayHaveDeleted(view, key, changes.last) : true);
      if (!fits) note_difference(event.kv().mod_revision());
    } else if (!CanLeadTo(event, *ours)) {
      note_difference(event.kv().mod_revision());
      result.has_client_writes |=
          !is_put && ours->lease() == 0 && ours->mod_revision() < event.kv().mod_revision();
    }
  }

  // The store's own versions of these revisions must be in etcd too.
  etcdserverpb::RangeRequest request;
  request.set_revision(view.compact_revision());
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  request.set_keys_only(true);
  request.set_min_mod_revision(oldest);
  request.set_max_mod_revision(changes.last);
  etcdserverpb::RangeResponse kept;
  STELE_TRY(view.Range(request, &kept));
  const mvccpb::KeyValue* unseen = nullptr;
  for (const mvccpb::KeyValue& ours : kept.kvs()) {
    const auto theirs = changes.newest.find(ours.key());
    const bool has_event = theirs != changes.newest.end();
    if (has_event && theirs->second.kv().mod_revision() >= ours.mod_revision()) continue;
    if (ours.mod_revision() >= changes.first) {
      note_difference(ours.mod_revision());
    } else if (unseen == nullptr || ours.mod_revision() > unseen->mod_revision()) {
      unseen = &ours;
    }
  }
  if (unseen != nullptr) {
    STELE_TRY_ASSIGN(result.unseen, VersionAtCompaction(view, unseen->key()));
  }
  return result;
}

}  // namespace stele::server
