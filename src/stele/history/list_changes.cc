#include "src/stele/history/list_changes.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"

namespace stele::history {
namespace {

struct ListItem {
  std::string list;  // "/a/hosts/"
  std::string key;   // "/a/hosts/2"
};

std::vector<ListItem> NumbersIn(const std::string& key) {
  std::vector<ListItem> items;
  for (std::size_t at = key.find('/') + 1; at != 0; at = key.find('/', at) + 1) {
    const std::string number = key.substr(at, key.find('/', at) - at);
    if (number.empty() || !std::ranges::all_of(number, absl::ascii_isdigit)) continue;
    const std::string list = key.substr(0, at);
    items.push_back({list, list + number});
  }
  return items;
}

// Several if lists are nested.
std::vector<ListItem> ItemsAround(const KeySource& source, const std::string& key) {
  std::vector<ListItem> items = NumbersIn(key);
  std::erase_if(items, [&](const ListItem& item) { return !source.lists.contains(item.list); });
  return items;
}

bool HasFolder(const KeySource& source, const std::string& folder) {
  const auto next = source.keys.values.lower_bound(folder);
  return next != source.keys.values.end() && next->first.starts_with(folder);
}

bool HasItem(const KeySource& source, const std::string& key) {
  return source.keys.values.contains(key) || HasFolder(source, key + "/");
}

// A list begins with 0. Properties may set `hosts[3]` alone, and a folder may have IDs as names.
bool ShortensList(const KeySource& source, const ListItem& deleted) {
  const std::string first = deleted.list + "0";
  if (!HasFolder(source, deleted.list)) return deleted.key == first;
  return HasItem(source, first) && !HasItem(source, deleted.key);
}

}  // namespace

bool IsInList(const KeySource& source, const std::string& key) {
  return !ItemsAround(source, key).empty();
}

bool MayBeInList(const KeySource& source, const std::string& key) {
  return std::ranges::any_of(
      NumbersIn(key), [&](const ListItem& item) { return HasItem(source, item.list + "0"); });
}

std::optional<std::string> ReshapedKey(const KeySource& source, const std::string& stored) {
  if (!source.has_implied_lists || IsInList(source, stored)) return std::nullopt;
  std::string key = source.lists.contains(stored + "/")
                        ? stored + "/0"
                        : std::string(absl::StripSuffix(stored, "/0"));
  if (!source.keys.values.contains(key)) return std::nullopt;
  return key;
}

std::vector<std::string> SpareAddedFields(const KeySource& source,
                                          std::vector<client::KeyChange>* changes) {
  std::set<std::string> replaced;  // lists and items
  for (const client::KeyChange& change : *changes) {
    for (const ListItem& item : ItemsAround(source, change.key())) {
      if (change.after && HasItem(source, item.list + "0")) replaced.insert(item.key);
      if (!change.after && ShortensList(source, item)) replaced.insert(item.list);
    }
  }
  const auto is_replaced = [&replaced](const ListItem& item) {
    return replaced.contains(item.list) || replaced.contains(item.key);
  };
  std::vector<std::string> spared;
  std::erase_if(*changes, [&](const client::KeyChange& change) {
    if (change.after || std::ranges::any_of(ItemsAround(source, change.key()), is_replaced)) {
      return false;
    }
    spared.push_back(change.key());
    return true;
  });
  return spared;
}

}  // namespace stele::history
