#include "src/fleet/compose/merge.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_split.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

// Gives a value that may be written in two forms the one that can be merged.
void Normalize(Node& node) {
  if (node.kind == Node::Kind::kScalar &&
      IsAmong(node.key, {"env_file", "dns", "dns_search", "tmpfs"})) {
    Node item = node;
    item.key.clear();
    node.kind = Node::Kind::kList;
    node.text.clear();
    node.children = {std::move(item)};
  }
  const bool is_named_list =
      node.kind == Node::Kind::kList &&
      IsAmong(node.key,
              {"environment", "labels", "sysctls", "depends_on", "networks", "annotations"}) &&
      std::ranges::all_of(node.children,
                          [](auto& item) { return item.kind == Node::Kind::kScalar; });
  if (!is_named_list) return;
  node.kind = Node::Kind::kMap;
  for (Node& item : node.children) {
    const size_t equals = item.text.find('=');
    item.key = item.text.substr(0, equals);
    item.text = equals == std::string::npos ? "" : item.text.substr(equals + 1);
    if (equals == std::string::npos) item.kind = Node::Kind::kNull;
  }
}

// Items of a list with the same identity replace each other. Empty: it has none.
std::string IdentityOf(const std::string& list, Node& item) {
  if (item.kind == Node::Kind::kMap) {
    const Node* target = FindKey(item, "target");
    if (target == nullptr) target = FindKey(item, "source");
    return target != nullptr && list != "ports" ? target->text : "";
  }
  if (!IsAmong(list, {"volumes", "devices"})) return item.text;
  const Strings parts = absl::StrSplit(item.text, ':');
  return parts[parts.size() > 1 ? 1 : 0];
}

void MergeValue(Node& base, Node over, bool is_user_key);

void MergeEntries(Node& base, Node over, bool has_user_keys) {
  for (Node& entry : over.children) {
    Node* const present = FindKey(base, entry.key);
    if (present == nullptr) {
      base.children.push_back(std::move(entry));
    } else if (base.key == "environment") {
      *present = std::move(entry);
    } else {
      MergeValue(*present, std::move(entry), has_user_keys);
    }
  }
}

// `is_user_key`: the key is a name that the user chose, and so has no rule of its own.
void MergeValue(Node& base, Node over, bool is_user_key) {
  if (over.kind == Node::Kind::kNull && !over.overrides) return;
  if (!is_user_key) {
    Normalize(base);
    Normalize(over);
  }
  if (over.overrides || base.kind != over.kind || over.kind == Node::Kind::kScalar ||
      (!is_user_key && IsAmong(over.key, {"command", "entrypoint", "test"}))) {
    base = std::move(over);
  } else if (over.kind == Node::Kind::kMap) {
    const bool has_user_keys = !is_user_key && IsAmong(over.key, {"services", "volumes", "networks",
                                                                  "secrets", "configs"});
    MergeEntries(base, std::move(over), has_user_keys);
  } else {
    std::set<std::string> replaced;
    for (Node& item : over.children) replaced.insert(IdentityOf(over.key, item));
    replaced.erase("");
    std::erase_if(base.children,
                  [&](Node& item) { return replaced.contains(IdentityOf(over.key, item)); });
    std::ranges::move(over.children, std::back_inserter(base.children));
  }
}

}  // namespace

void MergeInto(Node& base, Node over) { MergeValue(base, std::move(over), /*is_user_key=*/true); }

Node* FindKey(Node& map, const std::string& key) {
  if (map.kind != Node::Kind::kMap) return nullptr;
  const auto found = std::ranges::find(map.children, key, &Node::key);
  return found == map.children.end() ? nullptr : &*found;
}

}  // namespace stele::fleet::compose
