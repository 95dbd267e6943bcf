#include "src/stele/values/yaml_text.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/printable.h"
#include "src/stele/values/json_text.h"

namespace stele::values {
namespace {

// Whether YAML reads the text without quotes as the same string.
bool IsPlainScalar(const std::string& text) {
  double number = 0;
  return !text.empty() && text::Printable(text) == text &&
         !absl::StrContains(" !\"#%&'*,-:>?@[]`{|}~", text[0]) && !text.ends_with(' ') &&
         !absl::StrContains(text + " ", ": ") && !absl::StrContains(text, " #") &&
         !absl::SimpleAtod(text, &number) &&
         !absl::StrContains(" y n yes no on off true false null ",
                            absl::StrCat(" ", absl::AsciiStrToLower(text), " "));
}

std::string YamlScalar(const std::string& text) {
  return IsPlainScalar(text) ? text : JsonString(text);
}

bool IsFieldNumber(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, absl::ascii_isdigit);
}

// Masking keeps the number of lines in a text, unless it hides all of it.
void AddBlock(const Tree& tree, const std::string& head, const std::string& indent, Lines* lines) {
  const std::string start = head + (tree.text.ends_with('\n') ? " |\n" : " |-\n");
  lines->push_back({start, start});
  const std::vector<std::string> shown = absl::StrSplit(absl::StripSuffix(tree.text, "\n"), '\n');
  const std::vector<std::string> unmasked = absl::StrSplit(tree.unmasked, '\n');
  for (std::size_t i = 0; i < shown.size(); ++i) {
    const bool is_masked = !tree.unmasked.empty() && i < unmasked.size();
    lines->push_back(
        {absl::StrCat(indent, shown[i], "\n"), indent + (is_masked ? unmasked[i] : shown[i])});
  }
}

void AddYamlNode(const Tree& tree, const std::string& head, const std::string& indent,
                 Lines* lines);

// `first` stands before the first field in place of `indent`.
void AddYamlFields(const Tree& map, const std::string& first, const std::string& indent,
                   Lines* lines) {
  for (const Tree& field : map.children) {
    const std::string name = IsFieldNumber(field.name) ? field.name : YamlScalar(field.name);
    AddYamlNode(field, absl::StrCat(&field == map.children.data() ? first : indent, name, ":"),
                indent, lines);
  }
}

// `head` is the line up to the colon or dash before the node, and `indent` that line's indentation.
void AddYamlNode(const Tree& tree, const std::string& head, const std::string& indent,
                 Lines* lines) {
  const auto add = [&](const std::string& rest) {
    lines->push_back({absl::StrCat(head, rest, "\n"), head + rest + tree.unmasked});
  };
  const bool is_item = head.ends_with('-');
  const std::string inner = indent + "  ";
  if (tree.kind == Tree::Kind::kLiteral) return add(" " + tree.text);
  if (tree.kind == Tree::Kind::kString) {
    if (absl::StrContains(tree.text, '\n')) return AddBlock(tree, head, inner, lines);
    return add(" " + YamlScalar(tree.text));
  }
  if (tree.children.empty()) return add(tree.kind == Tree::Kind::kMap ? " {}" : " []");
  if (tree.kind == Tree::Kind::kMap && is_item) {
    return AddYamlFields(tree, head + " ", inner, lines);
  }
  add("");
  if (tree.kind == Tree::Kind::kMap) return AddYamlFields(tree, inner, inner, lines);
  const std::string& items = is_item ? inner : indent;
  for (const Tree& item : tree.children) AddYamlNode(item, items + "-", items, lines);
}

}  // namespace

Lines YamlLines(const Tree& map) {
  Lines lines;
  AddYamlFields(map, "", "", &lines);
  return lines;
}

}  // namespace stele::values
