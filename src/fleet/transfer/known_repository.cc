#include "src/fleet/transfer/known_repository.h"

#include <sys/stat.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/records/client_calls.h"
#include "src/system/files.h"

namespace stele::fleet {
namespace {

// Below both the fleet's prefix and the state directory.
std::string RepositoryRecord(const Site& site) {
  return "backup-repositories/" + ShortHash(std::string(absl::StripSuffix(site.backups.url, "/")));
}

std::string RepositoryFile(const Site& site) {
  return site.state_directory + "/" + RepositoryRecord(site);
}

bool IsOnSameDevice(const std::string& first, const std::string& second) {
  struct stat one = {};
  struct stat other = {};
  return stat(first.c_str(), &one) == 0 && stat(second.c_str(), &other) == 0 &&
         one.st_dev == other.st_dev;
}

}  // namespace

absl::Status CheckPlaceOfNewRepository(const Site& site) {
  absl::string_view url = site.backups.url;
  if (!absl::ConsumePrefix(&url, "file://")) return absl::OkStatus();
  const std::string directory(absl::StripSuffix(url, "/"));
  const std::string folder = directory + kRepositoryFolder;
  const bool is_local =
      IsOnSameDevice(directory, "/") || IsOnSameDevice(directory, site.state_directory);
  std::error_code ignored;
  if (!is_local || std::filesystem::is_directory(folder, ignored)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(directory,
                   " is on the host's own disk, so the backups would be lost with it; mount the "
                   "storage, or if that is intended, run `mkdir ",
                   folder, "` on ", site.host));
}

absl::Status CheckRepository(const Site& site, const std::string& id) {
  const std::string key = kRoot + RepositoryRecord(site);
  const absl::StatusOr<Entry> entry = ReadEntry(site.client, key);
  if (!entry.ok()) return entry.status();
  const std::string known = entry->value.value_or(ContentOf(RepositoryFile(site)));
  if (known.empty() || known == "new" || known == id) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the fleet's backups are not at ", site.backups.url, ", which has ",
      id.empty() ? "no" : "another", " repository; mount or restore the storage, or to continue ",
      "without those backups, run `stele put ", key, " new`"));
}

absl::Status RememberRepository(const Site& site, const std::string& id) {
  if (ContentOf(RepositoryFile(site)) != id) {
    const absl::Status saved = WriteDurably(RepositoryFile(site), id);
    if (!saved.ok()) site.warn(std::string(saved.message()));
  }
  return CommitTransaction(site.client, {{}, {{kRoot + RepositoryRecord(site), id}}}).status();
}

}  // namespace stele::fleet
