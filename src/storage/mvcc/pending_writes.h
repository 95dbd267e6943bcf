// The uncommitted effects of the entries of one apply pass over the engine snapshot that the pass
// began with. Reads see them; other threads do not.
//
// A command's changes come first into a draft: Keep makes them part of the pass, at one new
// revision if there are any, Drop undoes them, so that a transaction that fails half-way leaves
// nothing behind.
//
// A draft with many deletions spills: it is written to the engine in parts, together with the
// earlier changes of the pass, and the snapshot is replaced by one that contains them. The pass
// must end with that command (docs/internals/store.md, "Large deletes").
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/change_writer.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

// The memory that a change uses until its pass ends, approximately: the event, the overlay, and up
// to four records in the batch and again in the memtables.
inline std::size_t ChangeBytes(std::string_view key, std::string_view value) {
  return 512 + 10 * key.size() + 2 * value.size();
}

class PendingWrites : public KeySource {
 public:
  struct Spilling {
    std::size_t bytes = 0;  // that a draft may Grow
    // Writes and clears the batch, with a state record that marks the revision as partial. Returns
    // a snapshot that contains it.
    std::function<absl::StatusOr<std::shared_ptr<const EngineSnapshot>>()> write;
  };

  // `base` holds everything up to `current_revision`, and `memory` remembers some of it. Events are
  // appended to `events`, whose existing batches are older. The pointers outlive this.
  PendingWrites(std::shared_ptr<const EngineSnapshot> base, ReadMemory* memory,
                std::int64_t current_revision, std::vector<EventBatch>* events, WriteBatch* batch,
                Spilling spilling);

  // The newest state, draft included.
  absl::StatusOr<std::optional<KeyMeta>> Find(std::string_view key) const override;
  std::unique_ptr<KeyCursor> Scan(const KeyInterval& interval) const override;
  absl::Status Load(std::string_view key, const KeyMeta& meta, mvccpb::KeyValue* kv) const override;

  // For the changes of the next draft. Its user must stay valid until Keep or Drop.
  void set_stamp(const ChangeStamp& stamp) { stamp_ = stamp; }
  // `before` is what Find says now.
  void Put(std::string key, std::string value, std::int64_t lease,
           const std::optional<KeyMeta>& before);
  // May spill, which invalidates cursors. An error is the engine's.
  absl::Status Delete(std::string_view key, const KeyMeta& before);
  // Counts memory of the draft that the size of its entry does not limit. May spill, as Delete.
  absl::Status Grow(std::size_t bytes) {
    draft_grown_bytes_ += bytes;
    return draft_grown_bytes_ > spilling_.bytes ? Spill() : absl::OkStatus();
  }

  // For changes that were written to the batch directly: keys created less keys deleted.
  void NoteLoadedKeys(std::int64_t difference) { key_difference_ += difference; }
  // Moves to a revision without events. The pass must end then, as after a spill.
  // REQUIRES: IsEmpty()
  void SkipTo(std::int64_t revision);

  // The first keys attached to a lease that are not less than `from`.
  // REQUIRES: the draft has changed none of those
  absl::StatusOr<KeyPage> LeaseKeyPage(std::int64_t lease, std::string_view from,
                                       std::size_t bytes_max = KeyPage::kBytes) const;

  bool HasDraft() const { return !draft_.empty() || spilled_changes_ != 0; }
  // A draft of this pass has spilled, whether it was kept or not.
  bool has_spilled() const { return has_spilled_; }
  // Keys that the kept changes created, less those they deleted.
  std::int64_t key_difference() const { return key_difference_; }
  // What the kept changes add to Family::kRev.
  std::uint64_t change_bytes() const { return change_bytes_; }
  // Nothing of this pass has changed a key.
  bool IsEmpty() const { return overlay_.empty() && !has_spilled_; }
  // The changes of this pass. Valid as long as nobody appends to what it was given.
  std::span<const EventBatch> KeptEvents() const {
    return std::span<const EventBatch>(*events_).subspan(first_event_);
  }
  std::int64_t current_revision() const { return current_revision_; }
  // What a response inside the command reports: counts the draft.
  std::int64_t RevisionNow() const { return current_revision_ + (HasDraft() ? 1 : 0); }
  // The newest change, draft included. Without a draft, the end of the current revision.
  Revision LastChange() const;
  const EngineSnapshot& base() const { return *base_; }

  // A draft that has spilled becomes a `too_large` batch.
  void Keep();
  // The caller must roll back what has spilled (revision_rollback.h).
  void Drop();
  // Calls `visit` with every event of the `too_large` batch, in order. REQUIRES: Keep made one
  absl::Status VisitSpilledEvents(const std::function<void(const Event&)>& visit) const;

  // Tells the memory what changed, for the passes after this one. REQUIRES: no draft
  void RememberChanges();

 private:
  friend class PendingCursor;
  using Overlay = absl::btree_map<std::string, std::optional<KeyMeta>, std::less<>>;

  struct DraftChange {
    std::string key;
    std::optional<KeyMeta> before;
    std::optional<KeyMeta> after;
    bool was_in_overlay = false;
    Event event;
  };

  void Record(std::string key, const std::optional<KeyMeta>& before,
              const std::optional<KeyMeta>& after, Event event);
  void Encode(const DraftChange& change, Revision revision);
  absl::Status Spill();
  void WidenBounds();
  Revision NextRevision() const;
  const Event& EventOf(const Revision& version) const;

  std::shared_ptr<const EngineSnapshot> base_;
  ReadMemory* const memory_;
  std::int64_t base_revision_;
  std::size_t first_event_;  // position in `events_` of revision base_revision_ + 1
  std::vector<EventBatch>* const events_;
  ChangeWriter writer_;
  const Spilling spilling_;

  std::int64_t current_revision_;
  Overlay overlay_;                                        // nullopt: deleted
  absl::btree_map<std::string, bool> attachment_changes_;  // lease index key -> is attached
  std::vector<DraftChange> draft_;                         // without what has spilled
  ChangeStamp stamp_;
  std::size_t draft_grown_bytes_ = 0;
  std::int64_t draft_key_difference_ = 0;
  std::int64_t key_difference_ = 0;
  std::uint64_t draft_change_bytes_ = 0;
  std::uint64_t change_bytes_ = 0;

  bool has_spilled_ = false;
  std::uint32_t spilled_changes_ = 0;  // of the draft; they are in `base_`
  std::optional<KeyBounds> spilled_bounds_;
  std::vector<Event> unspilled_events_;  // the end of the `too_large` batch, not in `base_`
};

}  // namespace stele::storage
