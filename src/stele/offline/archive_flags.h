// The flags that say how to reach a backup archive, and what the commands that read one share.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/archive/restore.h"
#include "src/command/flags.h"
#include "src/command/progress.h"

namespace stele::cli {

struct ArchiveFlags {
  void Register(FlagSet& flags);
  // Puts the flags that were given into `config`, with absolute paths, and normalizes it.
  absl::Status Fill(stelepb::BackupConfig* config) const;

  std::string s3_endpoint;
  std::string s3_region;
  std::string s3_credentials_file;
  std::string s3_ca_file;
  std::string key_file;
};

// `id` may be empty. Requests are repeated for about ten seconds.
absl::StatusOr<archive::ChosenArchive> OpenArchive(const stelepb::BackupConfig& config,
                                                   const std::string& id);

// `latest`, a revision, `index:N`, or a time as text::ParseTime takes it.
absl::StatusOr<archive::Point> ParseArchivePoint(const std::string& text);

// Shows the progress of a replay and warns of damaged checkpoints.
class ReplayProgress {
 public:
  // Valid while this object lives.
  archive::ReplayOptions Options();
  void Clear() { line_.reset(); }

 private:
  std::string task_;
  std::int64_t done_ = 0;
  std::unique_ptr<Progress> line_;
};

}  // namespace stele::cli
