#include "src/stele/config/list_changes.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"

namespace stele::history {
namespace {

// As a key or as a folder.
bool HasItem(const KeyFile& file, const std::string& item) {
  const auto next = file.values.lower_bound(item + "/");
  return file.values.contains(item) ||
         (next != file.values.end() && next->first.starts_with(item + "/"));
}

// Such as /a/hosts/2 for /a/hosts/2/port. There are several if lists are nested.
std::vector<std::string> ItemsAround(const KeyFile& file, const std::string& key) {
  std::vector<std::string> items;
  for (std::size_t at = key.find('/') + 1; at != 0; at = key.find('/', at) + 1) {
    const std::string number = key.substr(at, key.find('/', at) - at);
    if (number.empty() || !std::ranges::all_of(number, absl::ascii_isdigit)) continue;
    const std::string list = key.substr(0, at);
    const bool becomes_value = number == "0" && file.values.contains(list.substr(0, at - 1));
    if (becomes_value || HasItem(file, list + "0")) items.push_back(list + number);
  }
  return items;
}

}  // namespace

bool IsInListOf(const KeyFile& file, const std::string& key) {
  return HasItem(file, key + "/0") || !ItemsAround(file, key).empty();
}

std::optional<std::string> FindLeftoverOfList(const KeyFile& file,
                                              const std::vector<client::KeyChange>& changes) {
  std::set<std::string> changed_items;
  for (const client::KeyChange& change : changes) {
    if (!change.after) continue;
    for (const std::string& item : ItemsAround(file, change.key())) changed_items.insert(item);
  }
  const auto is_replaced = [&](const std::string& item) {
    return changed_items.contains(item) || !HasItem(file, item);
  };
  for (const client::KeyChange& change : changes) {
    const std::string& key = change.key();
    if (change.after) continue;
    if (HasItem(file, key + "/0") || std::ranges::any_of(ItemsAround(file, key), is_replaced)) {
      return key;
    }
  }
  return std::nullopt;
}

}  // namespace stele::history
