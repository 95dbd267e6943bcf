// The flags that say how to reach a backup archive, and what the commands that read one share.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/flags.h"
#include "src/command/progress.h"
#include "src/features/backup/archive/restore.h"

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
  bool s3_virtual_hosted = false;
  bool s3_instance_role = false;
};

// Lists all archives at the URL. Requests are repeated for about ten seconds, and for five minutes
// once the storage has answered. `is_local`: the configuration is this user's, not a cluster's.
absl::StatusOr<archive::Inventory> ReadInventory(const stelepb::BackupConfig& config,
                                                 bool is_local);
absl::StatusOr<archive::Inventory> ReadInventory(const std::string& url, const ArchiveFlags& flags);

// `id` may be empty. Says which archive it takes if there are several.
absl::StatusOr<archive::ArchiveChain> ChooseLine(const archive::Inventory& inventory,
                                                 const std::string& id);

// `latest`, a revision, `index:N`, or a time as text::ParseTime takes it.
absl::StatusOr<archive::Point> ParseArchivePoint(const std::string& text,
                                                 const std::string& flag = "--to");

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
