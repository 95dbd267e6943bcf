// The names of the settings that define quotas.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace stele {

inline constexpr std::string_view kPrefixQuotaSetting = "quota/prefix/";
inline constexpr std::string_view kUserQuotaSetting = "quota/user/";

struct QuotaName {
  bool is_user = false;
  std::string name;  // of the user, or the prefix
};

inline std::string QuotaSetting(const QuotaName& quota) {
  return std::string(quota.is_user ? kUserQuotaSetting : kPrefixQuotaSetting) + quota.name;
}

inline std::optional<QuotaName> ParseQuotaSetting(std::string_view setting) {
  const bool is_user = setting.starts_with(kUserQuotaSetting);
  if (!is_user && !setting.starts_with(kPrefixQuotaSetting)) return std::nullopt;
  setting.remove_prefix((is_user ? kUserQuotaSetting : kPrefixQuotaSetting).size());
  return QuotaName{is_user, std::string(setting)};
}

}  // namespace stele
