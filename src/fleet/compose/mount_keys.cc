#include "src/fleet/compose/mount_keys.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

constexpr char kNoRelabeling[] = "files are not relabeled for SELinux";

// Returns whether the options, such as `ro,z`, make the mount read-only.
bool ReadMountOptions(const Setting& item, const std::string& options, const Words& harmless) {
  bool read_only = false;
  for (const std::string& option : Words(absl::StrSplit(options, ',', absl::SkipEmpty()))) {
    if (option == "ro" || option == "rw") {
      read_only = option == "ro";
    } else if (option == "z" || option == "Z") {
      item.Warn(absl::StrCat("option ", option, " is ignored: ", kNoRelabeling));
    } else if (std::ranges::count(harmless, option) == 0) {
      item.Error(absl::StrCat("option ", Quoted(option), " is not supported; remove it"));
    }
  }
  return read_only;
}

std::optional<Mount> MountOf(const Setting& item, const std::string& source,
                             const std::string& target, bool read_only) {
  if (source.empty()) {
    item.Error("anonymous volumes are not supported; write NAME:/path, or use tmpfs");
    return std::nullopt;
  }
  std::optional<Mount> mount = item.Checked(ParseMount(absl::StrCat(source, ":", target)));
  if (mount) mount->read_only = read_only;
  return mount;
}

Mount TmpfsAt(std::string target, bool read_only) {
  if (target.size() > 1 && target.back() == '/') target.pop_back();
  return {Mount::Type::kTmpfs, "", target, read_only};
}

std::optional<Mount> ReadShortMount(const Setting& item) {
  const std::optional<std::string> text = item.Text();
  if (!text) return std::nullopt;
  Words parts = absl::StrSplit(*text, absl::MaxSplits(':', 2));
  if (parts.size() == 1) parts.insert(parts.begin(), "");
  parts.resize(3);
  return MountOf(
      item, parts[0], parts[1],
      ReadMountOptions(item, parts[2], {"cached", "delegated", "consistent", "rprivate"}));
}

std::optional<Mount> ReadLongMount(const Setting& item) {
  Section keys(item);
  Mount wanted = {Mount::Type::kVolume, "", ""};
  keys["type"].Choose(wanted.type, {{"bind", Mount::Type::kBind},
                                    {"volume", Mount::Type::kVolume},
                                    {"tmpfs", Mount::Type::kTmpfs}});
  keys["source"].Read(wanted.source);
  keys["target"].Read(wanted.target);
  keys["read_only"].Read(wanted.read_only);
  keys.Ignore({"consistency"}, "it has no effect on Linux");
  keys.Refuse({"volume", "tmpfs", "image"}, "remove it");
  Section bind(keys["bind"]);
  bind.Ignore({"selinux"}, kNoRelabeling);
  bind.Ignore({"create_host_path"}, "create the path on the hosts");
  bind.Refuse({"propagation", "recursive"}, "remove it");
  if (wanted.type == Mount::Type::kTmpfs) return TmpfsAt(wanted.target, wanted.read_only);
  std::optional<Mount> mount = MountOf(item, wanted.source, wanted.target, wanted.read_only);
  if (mount && keys["type"].present() && mount->type != wanted.type) {
    keys["source"].Error("must be an absolute path for type bind, and a name for type volume");
  }
  return mount;
}

}  // namespace

std::vector<Mount> ReadMounts(Section& service) {
  std::vector<Mount> mounts;
  for (const Setting& item : service["volumes"].Items()) {
    const std::optional<Mount> mount = item.is_map() ? ReadLongMount(item) : ReadShortMount(item);
    if (mount) mounts.push_back(*mount);
  }
  for (const Setting& item : service["tmpfs"].Items()) {
    const std::optional<std::string> text = item.Text();
    if (!text) continue;
    Words parts = absl::StrSplit(*text, absl::MaxSplits(':', 1));
    parts.resize(2);
    mounts.push_back(TmpfsAt(parts[0], ReadMountOptions(item, parts[1], {"nosuid", "nodev"})));
  }
  return mounts;
}

void CheckVolumeDefinition(const Setting& definition) {
  Section keys(definition);
  keys["driver"].IndexIn({"local"});
  keys.Ignore({"name", "labels"}, "a volume is named and labeled after its job");
  keys.Refuse({"external", "driver_opts"}, "mount the storage on the hosts and use a bind mount");
}

}  // namespace stele::fleet::compose
