// Rebuilds a store from a checkpoint and the log of an archive. No lease expires and no clock is
// read, so the result is the state that the cluster had.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"
#include "src/storage/engine/rocks_options.h"
#include "src/storage/member/disk.h"

namespace stele::archive {

struct ReplayOptions {
  storage::RocksEngineOptions engine = {};
  storage::StateMachineOptions store = {};
  // Whether compactions in the log remove the old versions, or only hide them.
  bool removes_compacted = true;
  // Called often with the task's name and how much of it is done. An error ends the work.
  using Progress =
      std::function<absl::Status(const char* task, std::int64_t done, std::int64_t total)>;
  Progress progress = [](const char*, std::int64_t, std::int64_t) { return absl::OkStatus(); };
  // Hears of a damaged checkpoint that was passed over.
  std::function<void(const absl::Status&)> skipped = [](const absl::Status&) {};
};

// For a replay beside a running member.
ReplayOptions SmallReplayOptions();

// One thread at a time. After an error other than the archive's, only destruction is allowed.
class Replay {
 public:
  // Downloads the first of `starts` that is whole into `dir`, which is emptied first. `disk`
  // outlives the result.
  static absl::StatusOr<std::unique_ptr<Replay>> Open(const Archive& archive,
                                                      std::span<const Checkpoint> starts,
                                                      server::Disk* disk, const std::string& dir,
                                                      const ReplayOptions& options);

  // Applies the archive's entries up to the point, and compares the state with each digest on the
  // way. An error names the last good point. REQUIRES: the point is no time (time_search.h).
  absl::Status AdvanceTo(const Point& point, const Catalog& catalog);
  // The same for entries from elsewhere, which may begin early. Returns whether the point is
  // reached.
  absl::StatusOr<bool> Apply(const SegmentContent& content, const Point& point);

  // Its time is that of the newest entry that has one.
  Position position() const;
  const Checkpoint& start() const { return start_; }
  std::uint64_t digests_compared() const { return digests_compared_; }
  std::shared_ptr<const storage::ReadView> View() const { return store_->View(); }

  // A view in which the compactions since the checkpoint have not happened. It stays valid while
  // this object lives. REQUIRES: !removes_compacted
  absl::StatusOr<std::shared_ptr<const storage::ReadView>> UncompactedView();

  // These write to the store without an entry. No entry may follow them.
  absl::Status ReplaceUsers(const stelepb::CopiedUsers& users);
  absl::Status ChangeSettings(std::span<const stelepb::SettingChange> changes);
  // Makes View show what they wrote.
  absl::Status Refresh() { return Reopen(View()->compact_revision()); }

  // Makes the store durable, and gives back the space of compacted versions.
  absl::Status Finish();

 private:
  Replay(Archive archive, Checkpoint start, ReplayOptions options);
  absl::Status Load(server::Disk* disk, const std::string& dir);
  absl::Status Download(const stelepb::ArchivedCheckpoint& manifest, storage::FileSystem* fs,
                        const std::string& dir) const;
  bool IsAt(const Point& point) const;
  absl::Status ApplyBatch(std::span<const raft::Entry> entries, std::int64_t closed_ms);
  absl::Status Reopen(std::int64_t compact_revision);

  const Archive archive_;
  const Checkpoint start_;
  const ReplayOptions options_;
  std::unique_ptr<storage::Engine> engine_;
  std::unique_ptr<storage::StateMachine> store_;
  std::int64_t time_ms_ = 0;
  std::uint64_t digests_compared_ = 0;
  Position verified_;
  bool has_compacted_ = false;
};

}  // namespace stele::archive
