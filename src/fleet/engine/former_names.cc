#include "src/fleet/engine/former_names.h"

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

// It has an empty file for each name.
constexpr char kFormerNames[] = "former-names";

absl::StatusOr<Json> ContainersOfHost(const DockerApi& api, const std::string& host,
                                      const Strings& labels) {
  Json filters = {{"label", labels}};
  filters["label"].push_back(absl::StrCat(kHostLabel, "=", host));
  absl::StatusOr<Json> entries =
      api.Call({.url = "/containers/json?all=1&filters=" + UrlEscaped(JsonText(filters))});
  if (!entries.ok()) return Explained(entries.status(), "cannot list containers");
  if (entries->is_array()) return entries;
  return absl::UnknownError(api.socket() + " does not serve the Docker API");
}

absl::Status Adopt(const DockerApi& api, const Json& entry, const std::string& host) {
  const std::string name = absl::StrCat(TextAt(entry, "/Labels/stele.instance"), ".", host);
  if (TextAt(entry, "/Names/0") == "/" + name) return absl::OkStatus();
  const std::string url =
      absl::StrCat("/containers/", TextAt(entry, "/Id"), "/rename?name=", UrlEscaped(name));
  return Explained(api.Call({.method = "POST", .url = url}).status(),
                   "cannot rename a container of the host's former name");
}

}  // namespace

absl::Status AddFormerName(const std::filesystem::path& state, const std::string& name) {
  return WriteDurably(state / kFormerNames / name, "");
}

absl::StatusOr<Json> ListAndAdopt(const DockerApi& api, const std::filesystem::path& state,
                                  const std::string& host, const Strings& labels) {
  absl::StatusOr<Json> all = ContainersOfHost(api, host, labels);
  if (!all.ok()) return all;
  std::error_code ignored;
  bool was_renamed = false;
  for (const auto& file : std::filesystem::directory_iterator(state / kFormerNames, ignored)) {
    was_renamed = true;
    const std::string name = file.path().filename();
    absl::StatusOr<Json> former = ContainersOfHost(api, name, labels);
    if (!former.ok()) return former;
    if (former->empty() && labels.empty()) std::filesystem::remove(file.path(), ignored);
    if (name != host) all->insert(all->end(), former->begin(), former->end());
  }
  if (!was_renamed) return all;
  for (const Json& entry : *all) STELE_TRY(Adopt(api, entry, host));
  return all;
}

}  // namespace stele::fleet
