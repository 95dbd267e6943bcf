#include "src/stele/offline/snapshot_download.h"

#include <cstdio>
#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/client/retry.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"
#include "src/command/progress.h"
#include "src/stele/offline/snapshot_file.h"
#include "src/storage/sha256.h"
#include "src/storage/synced_file.h"

namespace stele::cli {
namespace {

constexpr int kAttemptsMax = 6;

// One attempt.
class Download {
 public:
  explicit Download(std::unique_ptr<storage::SyncedFile> file) : file_(std::move(file)) {}

  // Failures here are of this side, and final.
  absl::Status Take(const etcdserverpb::SnapshotResponse& piece) {
    if (!progress_) {
      // What is left is said without the hash.
      content_ = piece.remaining_bytes() + piece.blob().size();
      progress_.emplace("saving snapshot", static_cast<int64_t>(content_), Progress::Unit::kBytes);
    }
    const std::string& blob = piece.blob();
    const uint64_t of_content = std::min<uint64_t>(blob.size(), content_ - received_);
    hash_.Add(std::string_view(blob).substr(0, of_content));
    received_ += of_content;
    sent_hash_.append(blob, of_content);
    progress_->Advance(static_cast<int64_t>(of_content));
    if (sent_hash_.size() > storage::kSha256Bytes) {
      return Failure(kExitError, "the server sent more bytes than it announced");
    }
    return file_->Append(blob);
  }

  bool IsComplete() const {
    return progress_ && received_ == content_ && sent_hash_.size() == storage::kSha256Bytes;
  }

  absl::Status Finish() {
    progress_->Clear();
    if (hash_.Finish() != sent_hash_) {
      return Failure(
          kExitError,
          "the snapshot was corrupted in transit: its SHA-256 does not match the server's");
    }
    return file_->Finish();
  }

  uint64_t received() const { return received_; }

 private:
  const std::unique_ptr<storage::SyncedFile> file_;
  storage::Sha256 hash_;
  std::optional<Progress> progress_;  // once its length is known
  uint64_t content_ = 0;
  uint64_t received_ = 0;
  std::string sent_hash_;
};

// What the attempt came to. kAborted: it broke off, with the reason; another one may succeed.
absl::Status Attempt(client::Client& client, client::SnapshotFormat format, storage::FileSystem* fs,
                     const std::string& part, std::string* version) {
  auto file = storage::SyncedFile::Create(fs, part);
  if (!file.ok()) return file.status();
  Download download(*std::move(file));
  const auto take = [&](const auto& piece) {
    *version = piece.version();
    return download.Take(piece);
  };
  absl::Status streamed = client.Snapshot(take, format);
  if (streamed.ok() && download.IsComplete()) return download.Finish();
  const std::string reason = streamed.ok() ? "it ended early" : std::string(streamed.message());
  const bool broke_off = streamed.ok() || client::MayReopenStream(streamed);
  if (!broke_off || download.received() == 0) return streamed;
  return absl::AbortedError(absl::StrCat("the stream was interrupted after ",
                                         FormatByteSize(download.received()), ": ", reason));
}

absl::Status AttemptWithRetries(client::Client& client, client::SnapshotFormat format,
                                storage::FileSystem* fs, const std::string& part,
                                std::string* version) {
  absl::Status status;
  for (int attempt = 1; attempt <= kAttemptsMax; ++attempt) {
    status = Attempt(client, format, fs, part, version);
    // A server that was there is likely to come back.
    const bool may_help = absl::IsAborted(status) || (attempt > 1 && absl::IsUnavailable(status));
    if (!may_help) break;
    if (attempt == kAttemptsMax) break;
    std::fprintf(stderr, "%s; starting over\n", std::string(status.message()).c_str());
    absl::SleepFor(client::RetryPause(attempt));
  }
  return status;
}

}  // namespace

absl::Status DownloadSnapshot(client::Client& client, client::SnapshotFormat format,
                              const std::string& path, std::string* version) {
  return WriteSnapshotFile(path, [&](storage::FileSystem* fs, const std::string& part) {
    return AttemptWithRetries(client, format, fs, part, version);
  });
}

}  // namespace stele::cli
