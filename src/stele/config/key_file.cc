#include "src/stele/config/key_file.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::history {
namespace {

using text::Node;
using Kind = Node::Kind;

class KeyFileReader {
 public:
  KeyFileReader(const std::string& file, text::Report& report) : file_(file), report_(report) {}

  KeyFile Read(const Node& document) {
    const auto prefix = std::ranges::find(document.children, "prefix", &Node::key);
    const bool has_keys = std::ranges::any_of(document.children, [](const Node& section) {
      return section.key == "keys" || section.key == "base64_keys";
    });
    // Without this check, --prune would take a file that was cut short for an empty list.
    if (document.kind != Kind::kMap || prefix == document.children.end() || !has_keys) {
      Error(document,
            "the file needs `prefix:` and `keys:`; `stele export` writes an example. For any other "
            "file, add --prefix");
      return {};
    }
    if (prefix->kind == Kind::kNull) Error(*prefix, "the prefix is missing; \"\" means all keys");
    keys_.prefix = BytesOf(*prefix);
    for (const Node& section : document.children) {
      if (section.key == "keys" || section.key == "base64_keys") {
        ReadKeys(section);
      } else if (&section != &*prefix) {
        Error(section, absl::StrCat("unexpected ", text::Quoted(section.key),
                                    "; a key must be indented under `keys:`"));
      }
    }
    if (RepeatsPrefixTooOften(keys_)) {
      Error(*prefix, "the prefix is too long for so many keys; split the file");
    }
    return std::move(keys_);
  }

 private:
  void Error(const Node& node, const std::string& message) {
    report_.Error({file_, node.line}, message);
  }

  void ReadKeys(const Node& section) {
    if (section.kind != Kind::kMap) {
      return Error(section, absl::StrCat("`", section.key,
                                         ":` needs indented lines `name: value`, or {} for none"));
    }
    for (const Node& entry : section.children) {
      if (RepeatsPrefixTooOften(keys_)) break;
      const std::string key =
          keys_.prefix + (section.key == "keys" ? entry.key : FromBase64(entry, entry.key));
      if (section.key == "keys" && RepeatsPrefix(keys_.prefix, entry.key)) {
        Error(entry,
              "names under `keys:` are added to the prefix; remove the prefix from this one");
      }
      if (key.empty()) Error(entry, "a key cannot be empty");
      if (!keys_.values.emplace(key, BytesOf(entry)).second) {
        Error(entry, absl::StrCat("key ", text::Quoted(entry.key), " is there twice"));
      }
    }
  }

  std::string BytesOf(const Node& node) {
    if (node.kind == Kind::kScalar || node.kind == Kind::kNull) return node.text;
    const bool is_base64 =
        node.kind == Kind::kMap && node.children.size() == 1 && node.children[0].key == "base64" &&
        node.children[0].kind != Kind::kMap && node.children[0].kind != Kind::kList;
    if (is_base64) return FromBase64(node, node.children[0].text);
    Error(node, absl::StrCat("the value of ", text::Quoted(node.key),
                             " must be text: put it in quotes or in a | block, or write nested "
                             "keys as a/b"));
    return "";
  }

  std::string FromBase64(const Node& node, const std::string& text) {
    std::string bytes;
    if (!absl::Base64Unescape(text, &bytes)) {
      Error(node, absl::StrCat("the text for ", text::Quoted(node.key), " is not base64"));
    }
    return bytes;
  }

  const std::string& file_;
  text::Report& report_;
  KeyFile keys_;
};

}  // namespace

KeyFile KeyFileOf(const Node& document, const std::string& file, text::Report& report) {
  return KeyFileReader(file, report).Read(document);
}

}  // namespace stele::history
