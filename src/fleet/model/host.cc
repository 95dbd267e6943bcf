#include "src/fleet/model/host.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace stele::fleet {
namespace {

// Only the listed path itself is allowed. A job that may write there could turn any path below it
// into a symbolic link to the host's root.
bool AllowsMount(const Words& allowed, const Mount& mount) {
  return std::ranges::any_of(allowed, [&mount](const std::string& entry) {
    return entry == "any" || entry == mount.source ||
           (mount.read_only && entry == absl::StrCat(mount.source, ":ro"));
  });
}

}  // namespace

std::string_view AttributeOf(const Host& host, std::string_view attribute) {
  if (attribute == "host") return host.name;
  if (attribute == "os") return host.os;
  if (attribute == "arch") return host.arch;
  constexpr std::string_view kLabel = "label.";
  if (!attribute.starts_with(kLabel)) return {};
  const auto label = host.labels.find(std::string(attribute.substr(kLabel.size())));
  return label == host.labels.end() ? std::string_view() : label->second;
}

std::string MissingAllowance(const Allowances& allows, const ContainerSpec& spec) {
  if ((spec.privileged || !spec.cap_add.empty()) && !allows.privileged) return "--allow-privileged";
  if (spec.host_network && !allows.host_network) return "--allow-host-network";
  for (const Mount& mount : spec.mounts) {
    if (mount.type == Mount::Type::kBind && !AllowsMount(allows.mounts, mount)) {
      return absl::StrCat("--allow-mount ", mount.source, mount.read_only ? ":ro" : "");
    }
  }
  return "";
}

}  // namespace stele::fleet
