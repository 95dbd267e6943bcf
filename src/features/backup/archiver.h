// Continuous backup on one member. Every member keeps the entries that the archive lacks in its
// WAL, and the leader uploads them on a thread of its own. Without the setting there is no thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/base/invariants.h"
#include "src/features/backup/archive/uploader.h"
#include "src/features/backup/backup_member.h"
#include "src/features/backup/backup_settings.h"
#include "src/features/backup/place.h"
#include "src/features/backup/verifier.h"

namespace stelepb {
class BackupReport;
}  // namespace stelepb

namespace stele::server {

// Thread-safe.
class Archiver {
 public:
  // `member` outlives the archiver.
  explicit Archiver(const BackupMember* member) : member_(*member) {}
  ~Archiver() { Stop(); }
  Archiver(const Archiver&) = delete;
  Archiver& operator=(const Archiver&) = delete;

  // Call it before Raft runs, and whenever the settings may have changed.
  void OnSettings();
  // Uploads the newest entries if that takes no more than two seconds. Without a quorum it takes up
  // to two more. REQUIRES: Raft still runs.
  void Stop();

  // Leaves `report` empty if backup is off.
  void Report(stelepb::BackupReport* report) const;

 private:
  void Run();
  // Until the term, the configuration or the member ends. Returns whether it has made the last
  // upload of a member that stops.
  bool Lead(const BackupSettings& settings, StorePlace* place);
  void RememberKey(const std::string& path);
  void Note(const BackupSettings& settings, const absl::Status& status,
            const std::optional<archive::Uploader>& uploader);
  void Pause(absl::Duration duration);
  bool IsCancelled() const;

  const BackupMember& member_;
  const std::shared_ptr<Wakeup> changed_ = member_.host->MakeWakeup();
  std::atomic<std::uint64_t> config_version_ = 0;  // 0: off
  std::atomic<std::int64_t> give_up_at_ns_ = 0;    // of the monotonic clock; 0 until Stop
  Verifier verifier_{&member_};
  archive::UploadProcess process_;  // the thread's

  mutable std::mutex mutex_;  // guards what follows
  std::unique_ptr<Worker> thread_;
  std::unique_ptr<Worker> verifier_thread_;
  std::vector<std::string> problems_;
  std::uint64_t held_index_ = 0;
  bool leads_ = false;
  bool is_stopped_ = false;  // the uploader waits for the operator
  std::int64_t covered_ms_ = 0;
  std::int64_t leads_since_ms_ = 0;
  std::int64_t failures_ = 0;
  std::string error_;

  // Both threads run or neither does, and none after Stop. Only a leader has the results of
  // uploads.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
