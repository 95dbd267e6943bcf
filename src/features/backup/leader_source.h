// Blocking calls to a member's threads, for the threads of the backup.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "src/features/backup/archive/uploader.h"
#include "src/features/backup/backup_member.h"

namespace stele::server {

// Whether the newest change has a time in the future, or none because an earlier one has.
bool HasWrongTime(const storage::ReadView& view, std::int64_t now_ms);

class LeaderSource final : public archive::UploadSource {
 public:
  // Waiting ends with Cancelled once `is_cancelled` says so.
  LeaderSource(const BackupMember* member, std::function<bool()> is_cancelled,
               std::uint64_t progress_version = 0)
      : member_(*member),
        is_cancelled_(std::move(is_cancelled)),
        term_(member->raft->facts().term),
        progress_version_(progress_version) {}

  std::int64_t NowMs() override;
  std::int64_t ElapsedMs() override { return absl::ToInt64Milliseconds(member_.host->Now()); }
  std::string NewId() override;
  absl::StatusOr<State> Confirm() override;
  absl::StatusOr<std::vector<raft::Entry>> Entries(std::uint64_t first, std::uint64_t last,
                                                   std::uint64_t bytes_max) override;
  std::uint64_t BytesAfter(std::uint64_t index) override;
  std::uint64_t StoreBytes() override { return member_.apply->store_bytes(); }
  absl::StatusOr<archive::LocalCheckpoint> MakeCheckpoint() override;
  storage::FileSystem* files() override { return member_.disk->files(); }
  absl::Status Record(const stelepb::BackupProgress& progress) override;
  std::string Authorities() override {
    return member_.authorities(*member_.reader->Serializable());
  }
  absl::StatusOr<archive::Location> OpenBriefly(const stelepb::BackupConfig& config) override;
  void Warn(const std::string& text) override;

  // In the term in which this object was made.
  bool Leads() const;

 private:
  // `start(done)` has another thread call `done` with the result.
  template <class Result, class Start>
  absl::StatusOr<Result> Await(Start start);

  const BackupMember& member_;
  const std::function<bool()> is_cancelled_;
  const std::uint64_t term_;
  std::uint64_t progress_version_;
};

}  // namespace stele::server
