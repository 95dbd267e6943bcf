#include "src/fleet/update/version.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::update {
namespace {

constexpr size_t kMaxVersionLength = 64;

// A rank and a text for each number, each other character and the end. A longer number ranks
// higher, so numbers of any size compare correctly.
std::vector<std::pair<int, std::string_view>> SortKey(std::string_view version) {
  enum Rank { kPreRelease, kEnd, kCharacter, kNumber };
  std::vector<std::pair<int, std::string_view>> key;
  while (!version.empty()) {
    const size_t digits = std::min(version.find_first_not_of("0123456789"), version.size());
    std::string_view part = version.substr(0, std::max<size_t>(digits, 1));
    version.remove_prefix(part.size());
    if (digits == 0) {
      key.emplace_back(part == "-" || part == "~" ? kPreRelease : kCharacter, part);
      continue;
    }
    while (part.starts_with('0')) part.remove_prefix(1);
    key.emplace_back(kNumber + static_cast<int>(part.size()), part);
  }
  key.emplace_back(kEnd, "");
  return key;
}

}  // namespace

absl::Status ValidateVersion(const std::string& version) {
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '+' || c == '~' || c == '_';
  };
  if (!version.empty() && version.size() <= kMaxVersionLength &&
      std::ranges::all_of(version, is_allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the version ", Quoted(version), " must be 1 to 64 letters, digits and .-+~_"));
}

bool IsOlder(std::string_view version, std::string_view other) {
  return SortKey(version) < SortKey(other);
}

}  // namespace stele::fleet::update
