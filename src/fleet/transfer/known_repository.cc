#include "src/fleet/transfer/known_repository.h"

#include <sys/stat.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/command/system/files.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"

namespace stele::fleet {
namespace {

// Below both the fleet's prefix and the state directory.
std::string RepositoryRecord(const TransferContext& context) {
  return "backup-repositories/" +
         ShortHash(std::string(absl::StripSuffix(context.backups.url, "/")));
}

std::string RepositoryFile(const TransferContext& context) {
  return context.state_directory + "/" + RepositoryRecord(context);
}

bool IsOnSameDevice(const std::string& first, const std::string& second) {
  struct stat one = {};
  struct stat other = {};
  return stat(first.c_str(), &one) == 0 && stat(second.c_str(), &other) == 0 &&
         one.st_dev == other.st_dev;
}

}  // namespace

absl::Status CheckPlaceOfNewRepository(const TransferContext& context) {
  absl::string_view url = context.backups.url;
  if (!absl::ConsumePrefix(&url, "file://")) return absl::OkStatus();
  const std::string directory(absl::StripSuffix(url, "/"));
  const std::string folder = directory + kRepositoryFolder;
  const bool is_local =
      IsOnSameDevice(directory, "/") || IsOnSameDevice(directory, context.state_directory);
  std::error_code ignored;
  if (!is_local || std::filesystem::is_directory(folder, ignored)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(directory,
                   " is on the host's own disk, so the backups would be lost with it; mount the "
                   "storage, or if that is intended, run `mkdir ",
                   folder, "` on ", context.host));
}

absl::Status CheckRepository(const TransferContext& context, const std::string& id) {
  const std::string key = kRoot + RepositoryRecord(context);
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(context.client, key));
  const std::string known = entry.value.value_or(ContentOf(RepositoryFile(context)));
  if (known.empty() || known == "new" || known == id) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the fleet's backups are not at ", context.backups.url, ", which has ",
      id.empty() ? "no" : "another", " repository; mount or restore the storage, or to continue ",
      "without those backups, run `stele put ", key, " new`"));
}

absl::Status RememberRepository(const TransferContext& context, const std::string& id) {
  if (ContentOf(RepositoryFile(context)) != id) {
    const absl::Status saved = WriteDurably(RepositoryFile(context), id);
    if (!saved.ok()) context.warn(std::string(saved.message()));
  }
  return CommitTransaction(context.client, {{}, {{kRoot + RepositoryRecord(context), id}}})
      .status();
}

}  // namespace stele::fleet
