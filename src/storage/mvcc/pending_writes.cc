#include "src/storage/mvcc/pending_writes.h"

#include <algorithm>

#include "src/raft/check.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/event_reader.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/lease_index.h"
#include "src/storage/mvcc/snapshot_source.h"

namespace stele::storage {

// Merges the snapshot's keys with the overlay, which wins.
class PendingCursor : public KeyCursor {
 public:
  PendingCursor(const PendingWrites& writes, const KeyInterval& interval)
      : base_(LatestSource(writes.base(), writes.base_revision_,
                           writes.has_spilled_ ? nullptr : writes.memory_)
                  .Scan(interval)),
        next_(writes.overlay_.lower_bound(interval.begin())),
        end_(interval.unbounded() ? writes.overlay_.end()
                                  : writes.overlay_.lower_bound(interval.end())) {
    if (interval.IsEmpty()) end_ = next_;
    Settle();
  }

  bool Valid() const override { return base_->status().ok() && (in_overlay_ || base_->Valid()); }
  void Next() override {
    Advance();
    Settle();
  }
  std::string_view key() const override {
    return in_overlay_ ? std::string_view(next_->first) : base_->key();
  }
  const KeyMeta& meta() const override { return in_overlay_ ? *next_->second : base_->meta(); }
  absl::Status status() const override { return base_->status(); }

 private:
  // Stands on the smaller key; deleted ones are passed over.
  void Settle() {
    for (;;) {
      in_overlay_ = next_ != end_ && (!base_->Valid() || next_->first <= base_->key());
      if (!in_overlay_ || next_->second) return;
      Advance();
    }
  }
  void Advance() {
    if (!in_overlay_) {
      base_->Next();
      return;
    }
    if (base_->Valid() && base_->key() == next_->first) base_->Next();
    ++next_;
  }

  const std::unique_ptr<KeyCursor> base_;
  PendingWrites::Overlay::const_iterator next_;
  PendingWrites::Overlay::const_iterator end_;
  bool in_overlay_ = false;
};

PendingWrites::PendingWrites(std::shared_ptr<const EngineSnapshot> base, ReadMemory* memory,
                             std::int64_t current_revision, std::vector<EventBatch>* events,
                             WriteBatch* batch, Spilling spilling)
    : base_(std::move(base)),
      memory_(memory),
      base_revision_(current_revision),
      first_event_(events->size()),
      events_(events),
      writer_(batch),
      spilling_(std::move(spilling)),
      current_revision_(current_revision) {}

absl::StatusOr<std::optional<KeyMeta>> PendingWrites::Find(std::string_view key) const {
  const auto found = overlay_.find(key);
  if (found != overlay_.end()) return found->second;
  if (has_spilled_) return LatestSource(*base_).Find(key);
  if (const std::optional<MetaCache::Meta> known = memory_->metas.Find(key)) return *known;
  absl::StatusOr<std::optional<KeyMeta>> stored = LatestSource(*base_).Find(key);
  if (stored.ok()) memory_->metas.Put(key, *stored);
  return stored;
}

std::unique_ptr<KeyCursor> PendingWrites::Scan(const KeyInterval& interval) const {
  return std::make_unique<PendingCursor>(*this, interval);
}

absl::Status PendingWrites::Load(std::string_view key, const KeyMeta& meta,
                                 mvccpb::KeyValue* kv) const {
  // Everything before the first change that has not spilled is in the snapshot.
  const Revision first_pending{base_revision_ + 1, spilled_changes_};
  if (meta.mod < first_pending) return LoadVersion(*base_, key, meta, kv);
  *kv = *EventOf(meta.mod).kv;
  STELE_CHECK(kv->key() == key);
  return absl::OkStatus();
}

// The change of this pass, maybe of the draft, that made the version.
const Event& PendingWrites::EventOf(const Revision& version) const {
  if (version.main == current_revision_ + 1) {
    STELE_CHECK(version.sub - spilled_changes_ < draft_.size());
    return draft_[version.sub - spilled_changes_].event;
  }
  const auto offset = static_cast<std::size_t>(version.main - base_revision_ - 1);
  STELE_CHECK(first_event_ + offset < events_->size());
  const EventBatch& batch = (*events_)[first_event_ + offset];
  STELE_CHECK(batch.revision == version.main);
  STELE_CHECK(version.sub < batch.events.size());
  return batch.events[version.sub];
}

Revision PendingWrites::NextRevision() const {
  const std::size_t sub = spilled_changes_ + draft_.size();
  STELE_CHECK(sub < kSubMax);
  return Revision{current_revision_ + 1, static_cast<std::uint32_t>(sub)};
}

Revision PendingWrites::LastChange() const {
  if (!HasDraft()) return {current_revision_, kSubMax};
  return {current_revision_ + 1, NextRevision().sub - 1};
}

void PendingWrites::Put(std::string key, std::string value, std::int64_t lease,
                        const std::optional<KeyMeta>& before) {
  KeyMeta after;
  after.mod = NextRevision();
  const bool is_update = before && !Planted(Mutation::kCreationForgotten);
  after.create_revision = is_update ? before->create_revision : after.mod.main;
  after.version = before ? before->version + 1 : 1;
  after.lease = lease;

  auto kv = std::make_shared<mvccpb::KeyValue>();
  FillKeyValue(key, after, kv.get());
  *kv->mutable_value() = std::move(value);
  Event event;
  event.type = mvccpb::Event::PUT;
  event.kv = std::move(kv);
  if (before) event.prev = before->mod;
  Record(std::move(key), before, after, std::move(event));
}

absl::Status PendingWrites::Delete(std::string_view key, const KeyMeta& before) {
  auto kv = std::make_shared<mvccpb::KeyValue>();
  kv->set_key(key.data(), key.size());
  kv->set_mod_revision(current_revision_ + 1);
  Event event;
  event.type = mvccpb::Event::DELETE;
  event.kv = std::move(kv);
  event.prev = before.mod;
  Record(std::string(key), before, std::nullopt, std::move(event));
  return Grow(ChangeBytes(key, ""));
}

absl::Status PendingWrites::Spill() {
  // The cache would have to be told of every key, and of every key again after a rollback.
  if (!std::exchange(has_spilled_, true)) memory_->metas.Suspend();
  WidenBounds();
  STELE_CHECK(spilled_changes_ + draft_.size() < kSubMax);
  for (const DraftChange& change : draft_) {
    Encode(change, Revision{current_revision_ + 1, spilled_changes_++});
  }
  draft_.clear();
  draft_grown_bytes_ = 0;
  overlay_.clear();
  attachment_changes_.clear();
  absl::StatusOr<std::shared_ptr<const EngineSnapshot>> written = spilling_.write();
  if (!written.ok()) return written.status();
  base_ = *std::move(written);
  base_revision_ = current_revision_;
  first_event_ = events_->size();
  return absl::OkStatus();
}

void PendingWrites::WidenBounds() {
  if (draft_.empty()) return;
  const auto [first, last] = std::ranges::minmax_element(draft_, {}, &DraftChange::key);
  if (!spilled_bounds_) spilled_bounds_ = KeyBounds{first->key, last->key};
  if (first->key < spilled_bounds_->first) spilled_bounds_->first = first->key;
  if (last->key > spilled_bounds_->last) spilled_bounds_->last = last->key;
}

absl::Status PendingWrites::VisitSpilledEvents(
    const std::function<void(const Event&)>& visit) const {
  constexpr std::size_t kPartBytes = std::size_t{256} << 10U;
  const KeyInterval all_keys("", std::string_view("\0", 1));
  for (std::optional<std::uint32_t> sub = 0; sub;) {
    const absl::StatusOr<RevisionPart> part = ReadEventPart(
        *base_, all_keys, Revision{current_revision_, *sub}, /*with_prev_kv=*/false, kPartBytes);
    if (!part.ok()) return part.status();
    std::ranges::for_each(part->events, std::cref(visit));
    sub = part->next_sub;
  }
  std::ranges::for_each(unspilled_events_, std::cref(visit));
  return absl::OkStatus();
}

void PendingWrites::Record(std::string key, const std::optional<KeyMeta>& before,
                           const std::optional<KeyMeta>& after, Event event) {
  const auto [position, inserted] = overlay_.try_emplace(key, after);
  if (!inserted) position->second = after;
  draft_key_difference_ += (after ? 1 : 0) - (before ? 1 : 0);
  draft_.push_back({std::move(key), before, after, !inserted, std::move(event)});
}

void PendingWrites::Keep() {
  if (!HasDraft()) return;
  EventBatch events;
  if (has_spilled_) {
    WidenBounds();
    events.too_large = true;
    events.bounds = std::make_shared<const KeyBounds>(*std::move(spilled_bounds_));
  }
  events.revision = current_revision_ + 1;
  events.events.reserve(draft_.size());
  std::uint32_t sub = std::exchange(spilled_changes_, 0);
  for (DraftChange& change : draft_) {
    Encode(change, Revision{events.revision, sub++});
    events.events.push_back(std::move(change.event));
  }
  if (events.too_large) unspilled_events_.swap(events.events);
  events_->push_back(std::move(events));
  draft_.clear();
  draft_grown_bytes_ = 0;
  key_difference_ += std::exchange(draft_key_difference_, 0);
  change_bytes_ += std::exchange(draft_change_bytes_, 0);
  ++current_revision_;
}

void PendingWrites::Encode(const DraftChange& change, Revision revision) {
  draft_change_bytes_ +=
      writer_.Write({change.key, change.before, change.after, change.event.kv->value(), revision,
                     StampOfChange(stamp_, revision.sub)},
                    [this](std::string attachment, bool is_attached) {
                      attachment_changes_[std::move(attachment)] = is_attached;
                    });
}

void PendingWrites::SkipTo(std::int64_t revision) {
  STELE_CHECK(IsEmpty() && revision >= current_revision_);
  has_spilled_ = true;
  memory_->metas.Suspend();
  base_revision_ = current_revision_ = revision;
}

void PendingWrites::Drop() {
  // Backwards, because one key may have changed twice.
  while (!draft_.empty()) {
    const DraftChange& change = draft_.back();
    if (change.was_in_overlay) {
      overlay_[change.key] = change.before;
    } else {
      overlay_.erase(change.key);
    }
    draft_.pop_back();
  }
  draft_grown_bytes_ = 0;
  draft_key_difference_ = 0;
  draft_change_bytes_ = 0;
  spilled_changes_ = 0;
}

void PendingWrites::RememberChanges() {
  STELE_CHECK(!HasDraft());
  memory_->metas.set_revision(current_revision_);
  for (const auto& [key, meta] : overlay_) memory_->metas.Put(key, meta);
}

absl::StatusOr<KeyPage> PendingWrites::LeaseKeyPage(std::int64_t lease, std::string_view from,
                                                    std::size_t bytes_max) const {
  absl::StatusOr<KeyPage> page = AttachedKeyPage(*base_, lease, from, bytes_max);
  if (!page.ok() || attachment_changes_.empty()) return page;
  absl::btree_map<std::string, bool> attached;
  for (std::string& key : page->keys) attached.emplace(std::move(key), true);
  const std::string prefix = AttachmentKey(lease, "");
  for (auto change = attachment_changes_.lower_bound(AttachmentKey(lease, from));
       change != attachment_changes_.end() && change->first.starts_with(prefix); ++change) {
    std::string key = change->first.substr(prefix.size());
    if (page->next && key >= *page->next) break;
    attached[std::move(key)] = change->second;
  }
  page->keys.clear();
  for (const auto& [key, is_attached] : attached) {
    if (is_attached) page->keys.push_back(key);
  }
  return page;
}

}  // namespace stele::storage
