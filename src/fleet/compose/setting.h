// Typed access to the tree of a Compose file. Problems go to the report with the line and the path
// of the key, and reading goes on, so that one run finds all of them.
#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/compose/variables.h"

namespace stele::fleet::compose {

// A file of the project. Node::source is its index.
struct Source {
  std::string file;
  std::filesystem::path directory;  // where its relative paths start
  StringMap variables;
};
using Sources = std::deque<Source>;

// `name`, or else the directory's, with only the characters that Compose allows.
std::string ProjectNameOf(const std::string& name, const std::filesystem::path& directory);

// One value. A reader leaves its target alone if the value is absent, null or invalid.
class Setting {
 public:
  Setting(const Node& node, std::string path, const Sources& sources, Report& report)
      : node_(&node), path_(std::move(path)), sources_(&sources), report_(&report) {}

  const Node& node() const { return *node_; }
  const Source& source() const { return sources_->at(node_->source); }
  bool present() const { return node_->kind != Node::Kind::kNull; }
  bool is_map() const { return node_->kind == Node::Kind::kMap; }
  bool is_list() const { return node_->kind == Node::Kind::kList; }

  void Error(const std::string& message) const;
  void Warn(const std::string& message) const;

  std::optional<std::string> Text() const;
  // The items of a list. Any other value counts as a list of one.
  std::vector<Setting> Items() const;
  std::vector<Setting> Entries() const;
  // The entries of a map, or of a list of `NAME=VALUE` and `NAME`.
  std::vector<std::pair<std::string, std::optional<std::string>>> Pairs() const;

  void Read(std::string& target) const;
  void Read(Strings& target) const;
  void Read(bool& target) const;
  void Read(int64_t& target) const;  // not negative
  void Read(absl::Duration& target) const;

  template <typename T>
  void Read(std::optional<T>& target) const {
    if (present()) Read(target.emplace());
  }

  template <typename T>
  std::optional<T> Parse(absl::StatusOr<T> (*parse)(const std::string&)) const {
    const std::optional<std::string> text = Text();
    return text ? Checked(parse(*text)) : std::nullopt;
  }

  template <typename T>
  std::optional<T> Checked(absl::StatusOr<T> result) const {
    if (result.ok()) return *std::move(result);
    Error(std::string(result.status().message()));
    return std::nullopt;
  }

  template <typename T>
  void Choose(T& target, std::initializer_list<std::pair<const char*, T>> choices) const {
    Strings names;
    for (const auto& choice : choices) names.emplace_back(choice.first);
    if (const std::optional<size_t> index = IndexIn(names)) target = choices.begin()[*index].second;
  }

  // The position of the value in `names`.
  std::optional<size_t> IndexIn(const Strings& names) const;

  // A path in this setting's file, as an absolute one.
  std::filesystem::path PathTo(const std::string& path) const;

  // The value of a key of this map. Unlike a Section, it does not mind other keys.
  Setting At(const std::string& key) const;
  // A setting inside this one.
  Setting Child(const Node& child) const;

 private:
  std::string Prefixed(const std::string& message) const;

  const Node* node_;
  std::string path_;
  const Sources* sources_;
  Report* report_;
};

// A map with fixed keys. The destructor reports each key that nobody asked for, except `x-` keys.
class Section {
 public:
  explicit Section(Setting setting);
  Section(const Section&) = delete;
  Section& operator=(const Section&) = delete;
  ~Section();

  Setting operator[](const std::string& key);

  // Keys that are not supported. They pass silently if they are empty or false.
  void Ignore(const Strings& keys, const std::string& reason);
  void Refuse(const Strings& keys, const std::string& advice);

 private:
  const Setting setting_;
  const std::vector<Setting> entries_;
  Strings known_;
};

}  // namespace stele::fleet::compose
