#include "src/stele/kubeadm/manifest.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/yaml_tree.h"
#include "src/stele/values/yaml_text.h"

namespace stele::kubeadm {
namespace {

// A scalar without quotes stays one, so that it keeps its type. Aliases can nest without limit.
absl::StatusOr<Tree> TreeOf(const text::Node& node, std::size_t depth) {
  using Kind = text::Node::Kind;
  if (depth > values::kNestingMax) return absl::InvalidArgumentError("it is nested too deeply");
  Tree tree = {.kind = Tree::Kind::kLiteral, .name = node.key, .text = node.text};
  if (node.kind == Kind::kNull) {
    tree.text = "null";
  } else if (node.kind != Kind::kScalar) {
    tree.kind = node.kind == Kind::kMap ? Tree::Kind::kMap : Tree::Kind::kList;
  } else if (!node.is_plain || node.text.contains('\n')) {
    tree.kind = Tree::Kind::kString;
  }
  for (const text::Node& child : node.children) {
    STELE_TRY_ASSIGN(tree.children.emplace_back(), TreeOf(child, depth + 1));
  }
  return tree;
}

const std::vector<Tree>& ItemsAt(const Tree& tree, Path path) {
  static const auto* const none = new std::vector<Tree>;
  const Tree* const list = FieldAt(tree, path);
  return list == nullptr ? *none : list->children;
}

// What follows the flag's name in the word: nothing, or "=VALUE". Go also takes a single dash.
std::optional<std::string> AfterFlag(const std::string& word, const std::string& name) {
  const std::size_t end = std::min(word.find('='), word.size());
  const std::string flag = word.substr(0, end);
  return flag == "--" + name || flag == "-" + name ? std::optional(word.substr(end)) : std::nullopt;
}

}  // namespace

absl::StatusOr<Tree> ParseDocument(const std::string& text) {
  STELE_TRY_ASSIGN(const auto documents, text::ParseYamlAsWritten(text, "the text"));
  if (documents.size() != 1 || documents[0].kind != text::Node::Kind::kMap) {
    return absl::InvalidArgumentError("it must have one YAML document with fields");
  }
  return TreeOf(documents[0], 0);
}

std::string DocumentText(const Tree& document) {
  std::string text;
  for (const values::Line& line : values::YamlLines(document)) text += line.shown;
  return text;
}

const Tree* FieldAt(const Tree& tree, Path path) {
  const Tree* at = &tree;
  for (const std::string_view name : path) {
    const auto found = std::ranges::find(at->children, name, &Tree::name);
    if (found == at->children.end()) return nullptr;
    at = &*found;
  }
  return at;
}

std::string TextAt(const Tree& tree, Path path) {
  const Tree* const field = FieldAt(tree, path);
  return field == nullptr ? "" : field->text;
}

Tree& MakeField(Tree& tree, Path path) {
  Tree* at = &tree;
  for (const std::string_view name : path) {
    if (at->kind != Tree::Kind::kMap) *at = Tree{.name = at->name};
    Tree* const found = at->Find(name);
    at = found != nullptr ? found : &at->children.emplace_back(Tree{.name = std::string(name)});
  }
  return *at;
}

void SetText(Tree& scalar, const std::string& text) {
  // The writer would put a flag in quotes, unlike kubeadm.
  const bool is_plain_flag = text.starts_with("--") && !text.ends_with(':') &&
                             std::ranges::all_of(text, absl::ascii_isgraph);
  scalar = {.kind = is_plain_flag ? Tree::Kind::kLiteral : Tree::Kind::kString,
            .name = scalar.name,
            .text = text};
}

void RemoveField(Tree& map, std::string_view name) {
  std::erase_if(map.children, [name](const Tree& field) { return field.name == name; });
}

std::optional<std::string> FlagAmong(const std::vector<std::string>& words,
                                     const std::string& name) {
  std::optional<std::string> value;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::optional<std::string> rest = AfterFlag(words[i], name);
    if (!rest) continue;
    const bool is_switch = i + 1 == words.size() || words[i + 1].starts_with('-');
    if (rest->empty()) value = is_switch ? "true" : words[i + 1];
    if (!rest->empty()) value = rest->substr(1);
  }
  return value;
}

absl::StatusOr<Manifest> Manifest::Parse(const std::string& text) {
  STELE_TRY_ASSIGN(Tree pod, ParseDocument(text));
  const std::vector<Tree>& containers = ItemsAt(pod, {"spec", "containers"});
  if (containers.empty() || ItemsAt(containers[0], {"command"}).empty()) {
    return absl::InvalidArgumentError("it is no Pod with a command");
  }
  return Manifest(std::move(pod));
}

std::string Manifest::Flag(const std::string& name) const {
  std::vector<std::string> words;
  for (const char* list : {"command", "args"}) {
    for (const Tree& word : ItemsAt(container(), {list})) words.push_back(word.text);
  }
  return FlagAmong(words, name).value_or("");
}

void Manifest::SetFlag(const std::string& name, const std::string& value) {
  const std::string flag = "--" + name;
  bool is_found = false;
  for (const char* list : {"command", "args"}) {
    Tree* const words = container().Find(list);
    for (std::size_t i = 0; words != nullptr && i < words->children.size(); ++i) {
      Tree& word = words->children[i];
      const std::optional<std::string> rest = AfterFlag(word.text, name);
      if (!rest) continue;
      if (rest->empty() && i + 1 < words->children.size() &&
          !words->children[i + 1].text.starts_with('-')) {
        SetText(words->children[i + 1], value);
      } else {
        SetText(word, absl::StrCat(flag, "=", value));
      }
      is_found = true;
    }
  }
  if (is_found) return;
  SetText(container().Find("command")->children.emplace_back(), absl::StrCat(flag, "=", value));
}

bool Manifest::HasVariable(const std::string& name) const {
  return std::ranges::any_of(ItemsAt(container(), {"env"}),
                             [&name](const Tree& each) { return TextAt(each, {"name"}) == name; });
}

std::optional<std::string> Manifest::HostPath(const std::string& path) const {
  std::optional<std::string> found;
  std::size_t longest = 0;
  for (const Tree& mount : ItemsAt(container(), {"volumeMounts"})) {
    std::string inside = TextAt(mount, {"mountPath"});
    while (inside.ends_with('/')) inside.pop_back();
    if (inside.size() < longest || !(path + "/").starts_with(inside + "/")) continue;
    longest = inside.size();
    found.reset();
    for (const Tree& volume : ItemsAt(pod_, {"spec", "volumes"})) {
      const std::string outside = TextAt(volume, {"hostPath", "path"});
      if (TextAt(volume, {"name"}) != TextAt(mount, {"name"}) || outside.empty()) continue;
      const std::string below = TextAt(mount, {"subPath"});
      found = absl::StrCat(outside, below.empty() ? "" : "/", below, path.substr(inside.size()));
    }
  }
  return found;
}

}  // namespace stele::kubeadm
