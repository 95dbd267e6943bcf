// Tests the backup with the key and the credentials that are on the disk now. Every member checks
// that it could take the uploads over, and the leader lists the archive and proves a restore on a
// schedule.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "src/features/backup/archive/proof.h"
#include "src/features/backup/backup_member.h"
#include "src/features/backup/backup_settings.h"

namespace stele::server {

// Thread-safe.
class Verifier {
 public:
  // `member` outlives the verifier.
  explicit Verifier(const BackupMember* member) : member_(*member) {}

  // The body of its thread, until Stop.
  void Run();
  void Wake() { changed_->Notify(); }
  void Stop();

  // For the uploader. Each result is returned once.
  std::optional<archive::ProofResult> TakeResult();
  // Empty if all is well.
  std::string problem() const;

 private:
  std::string Check(const BackupSettings& settings);
  absl::Status CheckAccess(const BackupSettings& settings, const archive::Location& location);
  bool HasResult() const;
  bool IsProofDue(const BackupSettings& settings) const;
  void CheckArchive(const BackupSettings& settings, const archive::Location& location);
  absl::Status Prove(const BackupSettings& settings, const archive::Location& location,
                     bool only_lists);

  // Something that is tried from time to time.
  struct Attempts {
    void Note(const absl::Status& result, absl::Duration next_at);
    // A single failed request is no problem.
    bool HasFailed() const;

    absl::Duration due;
    absl::Status status;
    int failures = 0;
  };

  const BackupMember& member_;
  const std::shared_ptr<Wakeup> changed_ = member_.host->MakeWakeup();
  std::atomic<bool> is_stopping_ = false;
  // These belong to the thread.
  std::uint64_t config_version_ = 0;
  Attempts access_;
  std::uint64_t passed_checks_ = 0;  // of the access, in a row
  Attempts proof_;
  absl::Duration probe_due_;
  absl::Duration listing_due_;
  std::array<std::int64_t, 3> listed_shape_{};  // from ShapeOf, at the last check of the archive

  mutable std::mutex mutex_;  // guards what follows
  std::optional<archive::ProofResult> result_;
  std::string problem_;
};

}  // namespace stele::server
