#include "src/fleet/compose/setting.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/text/nearest.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

constexpr size_t kMaxKeyShown = 64;

// Empty if no key is near enough to be meant.
std::string NearestKey(const std::string& key, const Strings& known) {
  if (key.size() > kMaxKeyShown) return "";
  std::string nearest;
  size_t best = std::max<size_t>(2, key.size() / 3) + 1;
  for (const std::string& candidate : known) {
    const size_t distance = server::EditDistance(absl::AsciiStrToLower(key), candidate);
    if (distance >= best) continue;
    best = distance;
    nearest = candidate;
  }
  return nearest;
}

bool HasEffect(const Node& node) {
  return !node.children.empty() || (!node.text.empty() && node.text != "false");
}

}  // namespace

std::string ProjectNameOf(const std::string& name, const std::filesystem::path& directory) {
  constexpr size_t kMaxProjectName = 100;
  const std::filesystem::path inside =
      std::filesystem::absolute(directory / "x").lexically_normal();
  std::string normal =
      absl::AsciiStrToLower(name.empty() ? inside.parent_path().filename().string() : name);
  const std::string typed = normal;
  std::erase_if(normal,
                [](unsigned char c) { return !absl::ascii_isalnum(c) && c != '-' && c != '_'; });
  normal.erase(0, normal.find_first_not_of("-_"));
  normal.resize(std::min(normal.size(), kMaxProjectName));
  // Names in other scripts must not all become the same.
  if (!normal.empty() && std::ranges::all_of(typed, absl::ascii_isascii)) return normal;
  return absl::StrCat(normal.empty() ? "project" : normal, "-", ShortHash(typed));
}

std::filesystem::path Setting::PathTo(const std::string& path) const {
  const auto home = source().variables.find("HOME");
  if ((path == "~" || path.starts_with("~/")) && home != source().variables.end()) {
    return home->second + path.substr(1);
  }
  return std::filesystem::absolute("." / source().directory / path).lexically_normal();
}

Setting Setting::At(const std::string& key) const {
  static const Node absent;
  const auto found = std::ranges::find(node_->children, key, &Node::key);
  return Child(is_map() && found != node_->children.end() ? *found : absent);
}

std::string Setting::Prefixed(const std::string& message) const {
  return path_.empty() ? message : absl::StrCat(path_, ": ", message);
}

void Setting::Error(const std::string& message) const {
  report_->Error({source().file, node_->line}, Prefixed(message));
}

void Setting::Warn(const std::string& message) const {
  report_->Warn({source().file, node_->line}, Prefixed(message));
}

Setting Setting::Child(const Node& child) const {
  const char* dot = path_.empty() || child.key.empty() ? "" : ".";
  // A key with `=` is a mistyped NAME=VALUE.
  const size_t shown = std::min<size_t>(kMaxKeyShown, child.key.find('='));
  return {child, absl::StrCat(path_, dot, child.key.substr(0, shown)), *sources_, *report_};
}

std::optional<std::string> Setting::Text() const {
  if (node_->kind == Node::Kind::kScalar) return node_->text;
  if (is_list()) Error("must be one value, not a list; if it is text, put it in quotes");
  if (is_map()) Error("must be one value, not a map; if it is text, put it in quotes");
  return std::nullopt;
}

std::vector<Setting> Setting::Items() const {
  if (!present()) return {};
  if (!is_list()) return {*this};
  std::vector<Setting> items;
  for (const Node& child : node_->children) {
    if (child.kind == Node::Kind::kNull) {
      Error("an item of the list is empty or null; remove it, or put it in quotes");
    } else {
      items.push_back(Child(child));
    }
  }
  return items;
}

std::vector<Setting> Setting::Entries() const {
  std::vector<Setting> entries;
  if (is_map()) {
    for (const Node& child : node_->children) entries.push_back(Child(child));
  } else if (present()) {
    Error("must be a map, with lines of the form `key: value`");
  }
  return entries;
}

std::vector<std::pair<std::string, std::optional<std::string>>> Setting::Pairs() const {
  std::vector<std::pair<std::string, std::optional<std::string>>> pairs;
  if (!is_list()) {
    for (const Setting& entry : Entries()) pairs.emplace_back(entry.node().key, entry.Text());
    return pairs;
  }
  for (const Setting& item : Items()) {
    if (item.is_map()) {
      item.Error("an item of this list must be NAME=VALUE, in quotes if it contains \": \"");
    } else if (const std::optional<std::string> text = item.Text()) {
      const size_t equals = text->find('=');
      pairs.emplace_back(text->substr(0, equals), std::nullopt);
      if (equals != std::string::npos) pairs.back().second = text->substr(equals + 1);
    }
  }
  return pairs;
}

void Setting::Read(std::string& target) const { target = Text().value_or(target); }

void Setting::Read(Strings& target) const {
  for (const Setting& item : Items()) {
    if (std::optional<std::string> text = item.Text()) target.push_back(*std::move(text));
  }
}

void Setting::Read(bool& target) const {
  const std::optional<std::string> text = Text();
  if (!text) return;
  const std::string lower = absl::AsciiStrToLower(*text);
  if (lower == "on" || lower == "off") {
    target = lower == "on";
  } else if (!absl::SimpleAtob(lower, &target)) {
    Error(Quoted(*text) + " must be true or false");
  }
}

void Setting::Read(int64_t& target) const {
  const std::optional<std::string> text = Text();
  if (!text) return;
  int64_t number = 0;
  if (absl::SimpleAtoi(*text, &number) && number >= 0) {
    target = number;
  } else {
    Error(Quoted(*text) + " must be a whole number, 0 or more");
  }
}

void Setting::Read(absl::Duration& target) const { target = Parse(ParseTimeSpan).value_or(target); }

std::optional<size_t> Setting::IndexIn(const Strings& names) const {
  const std::optional<std::string> text = Text();
  if (!text) return std::nullopt;
  const auto found = std::ranges::find(names, *text);
  if (found != names.end()) return found - names.begin();
  Error(absl::StrCat(Quoted(*text), " is not supported; use one of: ", absl::StrJoin(names, ", ")));
  return std::nullopt;
}

Section::Section(Setting setting) : setting_(std::move(setting)), entries_(setting_.Entries()) {}

Section::~Section() {
  for (const Setting& entry : entries_) {
    const std::string& key = entry.node().key;
    if (std::ranges::contains(known_, key)) continue;
    const std::string nearest = NearestKey(key, known_);
    if (!key.starts_with("x-")) {
      entry.Error(nearest.empty() ? "unknown key; check its indentation, or remove it"
                                  : absl::StrCat("unknown key; did you mean ", nearest, "?"));
    } else if (nearest.starts_with("x-")) {
      entry.Error(absl::StrCat("did you mean ", nearest, "? If not, rename this key"));
    } else if (key == "x-stele") {
      entry.Error("belongs directly under a service");
    }
  }
}

Setting Section::operator[](const std::string& key) {
  known_.push_back(key);
  return setting_.At(key);
}

void Section::Ignore(const Strings& keys, const std::string& reason) {
  for (const std::string& key : keys) {
    const Setting setting = (*this)[key];
    if (HasEffect(setting.node())) setting.Warn("ignored: " + reason);
  }
}

void Section::Refuse(const Strings& keys, const std::string& advice) {
  for (const std::string& key : keys) {
    const Setting setting = (*this)[key];
    if (HasEffect(setting.node())) setting.Error("not supported; " + advice);
  }
}

}  // namespace stele::fleet::compose
