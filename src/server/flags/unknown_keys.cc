#include "src/server/flags/unknown_keys.h"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "absl/strings/str_replace.h"
#include "fmt/format.h"
#include "src/base/text/nearest.h"
#include "src/server/flags/flag_table.h"

namespace stele::server {
namespace {

// A flag that restricts who may connect, and the flag that shows the restriction to be in effect.
struct Restriction {
  std::string_view flag;
  std::string_view enforced_by;
};

constexpr std::array<Restriction, 10> kRestrictions = {{
    {"client-cert-auth", "trusted-ca-file"},
    {"trusted-ca-file", "trusted-ca-file"},
    {"client-crl-file", "client-crl-file"},
    {"client-cert-allowed-hostname", "client-cert-allowed-hostname"},
    {"client-transport-security.allowed-cn", "client-transport-security.allowed-cn"},
    {"peer-client-cert-auth", "peer-trusted-ca-file"},
    {"peer-trusted-ca-file", "peer-trusted-ca-file"},
    {"peer-crl-file", "peer-crl-file"},
    {"peer-cert-allowed-cn", "peer-cert-allowed-cn"},
    {"peer-cert-allowed-hostname", "peer-cert-allowed-hostname"},
}};

std::vector<std::string> KeysOfSection(const std::string& section) {
  std::set<std::string> keys;
  for (const std::string& name : FileKeys()) {
    if (!name.starts_with(section)) continue;
    const std::string rest = name.substr(section.size());
    keys.insert(rest.substr(0, rest.find('.')));
  }
  return {keys.begin(), keys.end()};
}

// The known key that was probably meant, with its section; empty if there is none.
std::string IntendedKey(const UnknownKey& unknown) {
  const std::string key = absl::StrReplaceAll(unknown.key, {{"_", "-"}});
  // The names that etcd had for the CA up to 3.3.
  if (key == "ca-file" || key == "peer-ca-file") {
    return unknown.section + (unknown.section.empty() && key != "ca-file" ? "peer-" : "") +
           "trusted-ca-file";
  }
  // A flag's name in a section, such as peer-client-cert-auth in peer-transport-security.
  const std::string side = unknown.section.substr(0, unknown.section.find('-') + 1);
  for (const std::string& flag : {side + key, key}) {
    const FlagRow* row = FindFlag(flag);
    if (row == nullptr) continue;
    for (const std::string& name : row->Names()) {
      if (name.starts_with(unknown.section)) return name;
    }
    return flag;
  }
  const std::string nearest = NearestWord(key, KeysOfSection(unknown.section));
  return nearest.empty() ? nearest : unknown.section + nearest;
}

bool LeavesPortUnprotected(const std::string& intended, const std::vector<GivenFlag>& flags) {
  const FlagRow* row = FindFlag(intended);
  if (row == nullptr) return false;
  const auto* restriction = std::ranges::find(kRestrictions, row->name, &Restriction::flag);
  return restriction != kRestrictions.end() &&
         LastGiven(*FindFlag(restriction->enforced_by), flags) == nullptr;
}

}  // namespace

absl::Status CheckUnknownKey(const UnknownKey& unknown, const std::vector<GivenFlag>& flags,
                             std::vector<std::string>* warnings) {
  const std::string intended = IntendedKey(unknown);
  std::string advice;
  if (intended.starts_with(unknown.section) && !intended.empty()) {
    advice = fmt::format(" (did you mean {}?)", intended.substr(unknown.section.size()));
  } else if (!intended.empty()) {
    advice = fmt::format(" (did you mean {}, outside the section?)", intended);
  }
  if (unknown.is_set && LeavesPortUnprotected(intended, flags)) {
    return WrongOptions(
        fmt::format("{}: unknown key{}; ignoring it would leave certificates unchecked, so correct "
                    "or remove it",
                    unknown.origin, advice));
  }
  warnings->push_back(fmt::format("{}: unknown key is ignored{}", unknown.origin, advice));
  return absl::OkStatus();
}

}  // namespace stele::server
