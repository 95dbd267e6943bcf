#include "src/stele/values/view.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "src/base/text/printable.h"
#include "src/stele/values/json_text.h"
#include "src/stele/values/kubernetes.h"
#include "src/stele/values/secrets.h"
#include "src/stele/values/yaml_text.h"

namespace stele::values {
namespace {

bool LooksBinary(const std::string& value) {
  return !text::IsUtf8(value) || value.find('\0') != std::string::npos;
}

// Each line keeps its line feed, so that a missing one at the end is a difference.
std::vector<std::string> SplitLines(const std::string& text) {
  std::vector<std::string> lines;
  for (std::size_t at = 0; at < text.size(); at += lines.back().size()) {
    lines.push_back(text.substr(at, std::min(text.find('\n', at), text.size()) + 1 - at));
  }
  return lines;
}

View HexView(const std::string& value) {
  constexpr std::size_t kHexLineBytes = 32;
  View view{.form = Form::kHex};
  for (std::size_t at = 0; at < value.size(); at += kHexLineBytes) {
    const std::string line = absl::BytesToHexString(value.substr(at, kHexLineBytes)) + "\n";
    view.lines.push_back({line, line});
  }
  return view;
}

View TextView(const std::string& value, bool masks) {
  const std::string shown = masks ? MaskText(value) : value;
  View view{.is_masked = shown != value};
  const std::vector<std::string> shown_lines = SplitLines(shown);
  for (std::string& line : SplitLines(value)) {
    view.lines.push_back({shown_lines[view.lines.size()], std::move(line)});
  }
  return view;
}

// One side of a comparison.
class Version {
 public:
  Version(std::string_view key, const std::string* value, const ViewOptions& options)
      : value_(value == nullptr ? "" : *value),
        masks_(options.masks),
        is_secret_(IsSecretKey(key)) {
    if (!options.decodes && !options.masks) return;
    tree_ = HasKubernetesMagic(value_)
                ? DecodeKubernetes(value_, options.schema ? *options.schema : *Schema::BuiltIn())
                : ParseJson(value_);
  }

  std::optional<Tree>& tree() { return tree_; }
  const std::string& value() const { return value_; }

  // The fields of `tree`, which is the value's or a part of it.
  View Fields(Tree tree) const {
    View view{.form = HasKubernetesMagic(value_) ? Form::kYaml : Form::kJson, .kind = KindOf(tree)};
    view.is_masked = masks_ && MaskTree(&tree, is_secret_);
    view.lines = view.form == Form::kYaml ? YamlLines(tree) : JsonLines(tree);
    return view;
  }

  View Stored(bool as_hex) const {
    // The stored form of a tree may have a secret where MaskText does not find it.
    const bool has_secret =
        masks_ && !value_.empty() &&
        (tree_ ? Fields(*tree_).is_masked : is_secret_ || (as_hex && MaskText(value_) != value_));
    if (has_secret) {
      return {
          .form = Form::kMasked, .lines = {{std::string(kMask) + "\n", value_}}, .is_masked = true};
    }
    return as_hex ? HexView(value_) : TextView(value_, masks_);
  }

  View Best() const { return tree_ ? Fields(*tree_) : Stored(LooksBinary(value_)); }

 private:
  const std::string value_;
  const bool masks_;
  const bool is_secret_;
  std::optional<Tree> tree_;
};

// Puts the fields of `tree` in the order that `model` has them in. A new field stays behind the one
// that it follows.
void OrderLike(const Tree& model, Tree* tree) {
  if (model.kind != tree->kind) return;
  if (tree->kind == Tree::Kind::kList) {
    for (std::size_t i = 0; i < std::min(model.children.size(), tree->children.size()); ++i) {
      OrderLike(model.children[i], &tree->children[i]);
    }
    return;
  }
  std::map<std::string_view, std::size_t> places;
  for (const Tree& field : model.children) {
    places.emplace(field.name, &field - model.children.data());
  }
  std::multimap<std::size_t, Tree> ordered;
  std::size_t rank = 0;
  for (Tree& field : tree->children) {
    if (const auto place = places.find(field.name); place != places.end()) {
      OrderLike(model.children[place->second], &field);
      rank = place->second + 1;
    }
    ordered.emplace(rank, std::move(field));
  }
  tree->children.clear();
  for (auto& [unused, field] : ordered) tree->children.push_back(std::move(field));
}

bool LookTheSame(const Lines& one, const Lines& other) {
  return std::ranges::equal(one, other, {}, &Line::compared, &Line::compared);
}

std::string NamesThatDiffer(const std::vector<Tree>& before, const std::vector<Tree>& after) {
  std::map<std::string, std::pair<Lines, Lines>> sides;
  for (const Tree& field : before) sides[field.name].first = JsonLines(field);
  for (const Tree& field : after) sides[field.name].second = JsonLines(field);
  std::vector<std::string> names;
  for (const auto& [name, lines] : sides) {
    if (!LookTheSame(lines.first, lines.second)) names.push_back(name.substr(name.rfind('/') + 1));
  }
  return absl::StrJoin(names, ", ");
}

Comparison CompareEssentials(Version& before, Version& after) {
  std::optional<Tree> old_tree = before.tree();
  std::optional<Tree> new_tree = after.tree();
  if (old_tree && new_tree && !HasKubernetesMagic(after.value())) OrderLike(*old_tree, &*new_tree);
  const std::string left_out =
      NamesThatDiffer(old_tree ? TakeBookkeeping(&*old_tree) : std::vector<Tree>(),
                      new_tree ? TakeBookkeeping(&*new_tree) : std::vector<Tree>());
  return {old_tree ? before.Fields(*std::move(old_tree)) : before.Best(),
          new_tree ? after.Fields(*std::move(new_tree)) : after.Best(), left_out};
}

}  // namespace

std::string View::Text() const {
  std::string text;
  for (const Line& line : lines) text += line.shown;
  return text;
}

View ViewOf(std::string_view key, const std::string& value, const ViewOptions& options) {
  Version version(key, &value, options);
  std::optional<Tree>& tree = version.tree();
  Tree* const metadata = tree && HasKubernetesMagic(value) ? tree->Find("metadata") : nullptr;
  if (metadata != nullptr) {
    std::erase_if(metadata->children,
                  [](const Tree& field) { return field.name == "managedFields"; });
  }
  return options.decodes ? version.Best() : version.Stored(LooksBinary(value));
}

Comparison Compare(std::string_view key, const std::string* before, const std::string* after,
                   const ViewOptions& options) {
  Version old_version(key, before, options);
  Version new_version(key, after, options);
  const auto tells_apart = [&](const Comparison& views) {
    return old_version.value() == new_version.value() ||
           !LookTheSame(views.before.lines, views.after.lines);
  };
  if (options.decodes && (old_version.tree() || new_version.tree())) {
    Comparison views = CompareEssentials(old_version, new_version);
    if (tells_apart(views)) return views;
    views = {old_version.Best(), new_version.Best()};
    if (tells_apart(views)) return views;
  }
  const bool as_hex = LooksBinary(old_version.value()) || LooksBinary(new_version.value());
  return {old_version.Stored(as_hex), new_version.Stored(as_hex)};
}

}  // namespace stele::values
