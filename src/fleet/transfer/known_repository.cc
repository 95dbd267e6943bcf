#include "src/fleet/transfer/known_repository.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/store/client_calls.h"
#include "src/fleet/system/files.h"

namespace stele::fleet {
namespace {

// Below both the fleet's prefix and the state directory.
std::string RepositoryRecord(const Site& site) {
  return "backup-repositories/" + ShortHash(std::string(absl::StripSuffix(site.backups.url, "/")));
}

std::string RepositoryFile(const Site& site) {
  return site.state_directory + "/" + RepositoryRecord(site);
}

}  // namespace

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
