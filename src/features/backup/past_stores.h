// Rebuilds past states of the store from the archive, for reads behind compaction. It keeps two of
// them on the member's disk, for five minutes after their last use.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/features/backup/archive/archive_chain.h"
#include "src/features/backup/archive/replay.h"
#include "src/features/backup/backup_member.h"

namespace stele::server {

// Thread-safe.
class PastStores {
 public:
  struct Question {
    archive::Point point;  // a revision or a time
    // For listing changes: the view should have what preceded the revision. If the archive lacks
    // the revision, the newest one before it will do.
    // For a time, the view ends exactly there; with this flag it is the next checkpoint instead.
    bool lists_changes = false;
  };

  // `member` outlives this object and the views.
  explicit PastStores(const BackupMember* member) : member_(*member) {}
  ~PastStores() { Stop(); }
  PastStores(const PastStores&) = delete;
  PastStores& operator=(const PastStores&) = delete;

  // Never blocks. Aborted, with the progress, while a thread prepares the view; ask again then.
  absl::StatusOr<Reader::View> Find(const Question& question);
  void Stop();

 private:
  struct Store;
  struct Answer {
    Question question;
    absl::StatusOr<Reader::View> view;
    absl::Duration used;
  };

  void Run();
  absl::StatusOr<Reader::View> Prepare(const Question& question);
  absl::StatusOr<std::shared_ptr<Store>> StoreAt(const archive::ReplayPlan& plan);
  std::optional<archive::SegmentContent> OwnLogAfter(std::uint64_t index);
  absl::Status NoteProgress(const char* task, std::int64_t done, std::int64_t total);

  const BackupMember& member_;
  const std::shared_ptr<Wakeup> changed_ = member_.host->MakeWakeup();
  std::atomic<bool> is_stopping_ = false;
  std::list<std::shared_ptr<Store>> stores_;  // the thread's; last used first

  mutable std::mutex mutex_;  // guards what follows
  std::unique_ptr<Worker> thread_;
  std::optional<Question> question_;  // being prepared
  absl::Duration asked_;              // when a client last waited for it
  std::string progress_;
  std::list<Answer> answers_;  // newest first

  // The stores and the answers are bounded, and a question has a thread that prepares it.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
