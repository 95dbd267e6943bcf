#include "src/stele/delivery/layers.h"

#include <set>
#include <string>

#include "absl/strings/str_split.h"

namespace stele::delivery {
namespace {

// Each ends with a slash, except the outermost folder, which is "".
std::set<std::string> ListsOf(const text::StringMap& keys) {
  std::set<std::string> lists;
  std::set<std::string> maps;
  for (const auto& [name, value] : keys) {
    const text::Words parts = absl::StrSplit(name, '/');
    std::string folder;
    for (const std::string& part : parts) {
      if (part == "0") lists.insert(folder);
      if (part.find_first_not_of("0123456789") != std::string::npos) maps.insert(folder);
      folder += part + "/";
    }
  }
  for (const std::string& map : maps) lists.erase(map);
  return lists;
}

}  // namespace

text::StringMap Overlay(text::StringMap lower, text::StringMap upper) {
  if (lower.empty()) return upper;
  const auto name_of = [](const std::string& list) { return list.substr(0, list.rfind('/')); };
  const std::set<std::string> upper_lists = ListsOf(upper);
  for (const std::string& list : ListsOf(lower)) {
    if (!upper_lists.contains(list) && !upper.contains(name_of(list))) continue;
    auto item = lower.lower_bound(list);
    while (item != lower.end() && item->first.starts_with(list)) item = lower.erase(item);
  }
  for (const std::string& list : upper_lists) lower.erase(name_of(list));
  upper.merge(lower);
  return upper;
}

}  // namespace stele::delivery
