#include "src/stele/delivery/template.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <kainjow/mustache.hpp>
#include <set>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/stele/values/json_text.h"
#include "src/text/printable.h"
#include "src/text/report.h"

namespace stele::delivery {
namespace {

namespace mustache = kainjow::mustache;
using Data = mustache::data;

// A tag such as `key db/host`, or the field of an item, such as `port`.
struct Tag {
  explicit Tag(const std::string& name)
      : word(name.substr(0, name.find_first_of(" \t"))),
        argument(absl::StripAsciiWhitespace(name.substr(word.size()))) {}

  std::string word;
  std::string argument;
};

struct TagRule {
  enum class Argument { kNone, kOptional, kRequired };
  enum class Source { kItem, kKeys, kServices };

  std::string_view word;
  bool is_section;
  Argument argument;
  Source source;
};

// Null for an unknown word.
const TagRule* RuleOf(const std::string& word) {
  using enum TagRule::Argument;
  using enum TagRule::Source;
  static constexpr auto kRules = std::to_array<TagRule>({
      {"key", false, kRequired, kKeys},
      {"json", false, kRequired, kKeys},
      {"has", true, kRequired, kKeys},
      {"enabled", true, kRequired, kKeys},
      {"keys", true, kOptional, kKeys},
      {"folders", true, kOptional, kKeys},
      {"service", true, kRequired, kServices},
      {"services", true, kNone, kServices},
      {"instances", true, kNone, kItem},
      {"first", true, kNone, kItem},
      {"last", true, kNone, kItem},
      {"name", false, kNone, kItem},
      {"value", false, kNone, kItem},
      {"instance", false, kNone, kItem},
      {"address", false, kNone, kItem},
      {"host", false, kNone, kItem},
      {"port", false, kNone, kItem},
      {"priority", false, kNone, kItem},
      {"weight", false, kNone, kItem},
  });
  const auto found = std::ranges::find(kRules, word, &TagRule::word);
  return found == kRules.end() ? nullptr : &*found;
}

// Empty if the tag is right.
std::string ProblemOf(const mustache::mstch_tag<std::string>& written) {
  const Tag tag(written.name);
  const TagRule* const rule = RuleOf(tag.word);
  if (rule == nullptr || written.type == mustache::tag_type::partial) {
    return absl::StrCat("unknown tag ", text::Quoted(written.name),
                        "; write {{key NAME}} for a key, or see `stele help render`");
  }
  if (rule->is_section != written.is_section_begin()) {
    return rule->is_section
               ? absl::StrCat("`", tag.word, "` is a section: {{#...}} and {{/...}}")
               : absl::StrCat("`", tag.word, "` is not a section; {{#has NAME}} tests for a key");
  }
  if (rule->argument ==
      (tag.argument.empty() ? TagRule::Argument::kRequired : TagRule::Argument::kNone)) {
    return absl::StrCat("`", tag.word, tag.argument.empty() ? "` needs a name" : "` takes no name");
  }
  return "";
}

int LineAt(const std::string& text, std::size_t position) {
  return 1 + static_cast<int>(std::ranges::count(std::string_view(text).substr(0, position), '\n'));
}

// The library recurses into sections.
bool IsNestedTooDeeply(const std::string& text) {
  constexpr int kDepthMax = 64;
  int depth = 0;
  for (std::size_t at = text.find("{{"); at != std::string::npos && depth <= kDepthMax;
       at = text.find("{{", at + 2)) {
    const char mark = text[std::min(text.find_first_not_of(' ', at + 2), text.size())];
    if (mark == '#' || mark == '^') ++depth;
    if (mark == '/') --depth;
  }
  return depth > kDepthMax;
}

Data ListOf(mustache::list items) {
  for (Data& item : items) {
    item.set("first", &item == &items.front());
    item.set("last", &item == &items.back());
  }
  return items;
}

// Looks up the tags of one rendering.
class Lookup final : public mustache::basic_context<std::string> {
 public:
  explicit Lookup(const Snapshot& snapshot) : snapshot_(snapshot) {}

  void push(const Data* data) override { items_.push_back(data); }
  void pop() override { items_.pop_back(); }
  const Data* get_partial(const std::string& /*name*/) const override { return nullptr; }

  const Data* get(const std::string& name) const override {
    // Nested loops could take for ever.
    constexpr std::size_t kWorkMax = 1'000'000;
    if (++work_ > kWorkMax) Fail("the template makes more than a million lookups");
    if (!problem_.empty()) return nullptr;
    const Tag tag(name);
    if (RuleOf(tag.word)->source == TagRule::Source::kItem) {
      const Data* const field = FieldOfItem(name);
      if (field == nullptr) {
        Fail(absl::StrCat("`", name, "` is not in a section whose items have it"));
      }
      return field;
    }
    // A result is needed only until the next tag at its depth.
    results_.resize(items_.size() + 1);
    results_.back() = Evaluate(tag);
    work_ += results_.back().is_list() ? results_.back().list_value().size() : 0;
    return &results_.back();
  }

  const std::string& problem() const { return problem_; }

 private:
  void Fail(const std::string& problem) const {
    if (problem_.empty()) problem_ = problem;
  }

  const Data* FieldOfItem(const std::string& name) const {
    for (std::size_t i = items_.size(); i-- > 0;) {
      if (const Data* field = items_[i]->get(name)) return field;
    }
    return nullptr;
  }

  // `./x` is x in the current folder, and `.` is the current key.
  std::string Resolved(const std::string& name) const {
    if (name != "." && !name.starts_with("./")) return name;
    const Data* const path = FieldOfItem(name == "." ? "key" : "folder");
    if (path != nullptr) return path->string_value() + name.substr(name == "." ? 1 : 2);
    Fail(absl::StrCat(text::Quoted(name), " needs a section `", name == "." ? "keys" : "folders",
                      "` around it"));
    return "";
  }

  Data Evaluate(const Tag& tag) const {
    if (tag.word == "services") return Services();
    if (tag.word == "service" && !tag.argument.starts_with('.')) return Instances(tag.argument);
    const std::string name = Resolved(tag.argument);
    if (tag.word == "keys" || tag.word == "folders") return Children(name, tag.word == "folders");
    const auto found = snapshot_.keys.find(name);
    const bool exists = found != snapshot_.keys.end();
    if (tag.word == "has") return exists;
    if (tag.word == "enabled") return exists && IsEnabled(name, found->second);
    if (!exists) {
      Fail(absl::StrCat("there is no key ", text::Quoted(name), " under the prefix"));
      return false;
    }
    if (tag.word == "service") return Instances(found->second);
    if (tag.word == "key") return found->second;
    if (!text::IsUtf8(found->second)) {
      Fail(absl::StrCat("the value of ", text::Quoted(name), " is not text"));
    }
    return values::JsonString(found->second);
  }

  bool IsEnabled(const std::string& name, const std::string& value) const {
    const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(value));
    bool is_enabled = word == "on";
    if (!is_enabled && word != "off" && !word.empty() && !absl::SimpleAtob(word, &is_enabled)) {
      Fail(absl::StrCat("the value of ", text::Quoted(name), " must be true or false"));
    }
    return is_enabled;
  }

  // All keys in the folder and below it, or the folders directly in it.
  Data Children(std::string folder, bool lists_folders) const {
    if (!folder.empty() && !folder.ends_with('/')) folder += '/';
    mustache::list items;
    std::string previous;
    for (auto key = snapshot_.keys.upper_bound(folder);
         key != snapshot_.keys.end() && key->first.starts_with(folder); ++key) {
      const std::string name = key->first.substr(folder.size());
      const std::size_t slash = name.find('/');
      if (!lists_folders) {
        items.emplace_back(
            mustache::object{{"name", name}, {"value", key->second}, {"key", key->first}});
      } else if (slash != std::string::npos && (previous.empty() || !name.starts_with(previous))) {
        previous = name.substr(0, slash + 1);
        items.emplace_back(
            mustache::object{{"name", name.substr(0, slash)}, {"folder", folder + previous}});
      }
    }
    return ListOf(std::move(items));
  }

  Data Instances(const std::string& service) const {
    const std::string wanted = absl::AsciiStrToLower(absl::StripAsciiWhitespace(service));
    mustache::list items;
    for (const fleet::ServiceRecord& record : snapshot_.services) {
      if (record.service() != wanted) continue;
      items.emplace_back(mustache::object{{"instance", record.Instance()},
                                          {"address", record.Address()},
                                          {"host", record.host},
                                          {"port", absl::StrCat(record.port)},
                                          {"priority", absl::StrCat(record.priority)},
                                          {"weight", absl::StrCat(record.weight)}});
    }
    return ListOf(std::move(items));
  }

  Data Services() const {
    std::set<std::string> names;
    for (const fleet::ServiceRecord& record : snapshot_.services) names.insert(record.service());
    mustache::list items;
    for (const std::string& name : names) {
      items.emplace_back(mustache::object{{"name", name}, {"instances", Instances(name)}});
    }
    return ListOf(std::move(items));
  }

  const Snapshot& snapshot_;
  std::vector<const Data*> items_;  // of the sections around the tag, outermost first
  // The library's lookup is const.
  mutable std::deque<Data> results_;  // by depth
  mutable std::size_t work_ = 0;
  mutable std::string problem_;
};

}  // namespace

absl::StatusOr<Template> Template::Parse(std::string text, std::string file) {
  using Component = mustache::component<std::string>;
  Template parsed(std::move(text), std::move(file));
  if (IsNestedTooDeeply(parsed.text_)) {
    return absl::InvalidArgumentError(parsed.file_ +
                                      " has more than 64 open sections; close them with {{/...}}");
  }
  mustache::context<std::string> no_data;
  mustache::context_internal<std::string> context(no_data);
  Component root;
  std::string error;
  const mustache::parser<std::string> parser(parsed.text_, context, root, error);
  text::Report report;
  if (!error.empty()) {
    // Its messages end in "at OFFSET".
    const std::size_t at = error.rfind(" at ");
    std::size_t position = 0;
    const bool has_position =
        at != std::string::npos && absl::SimpleAtoi(error.substr(at + 4), &position);
    report.Error(
        {parsed.file_, has_position ? LineAt(parsed.text_, position) : 0},
        text::Printable(error.substr(0, at)) + "; a section ends with the same words as it begins");
    return report.status();
  }
  root.walk_children([&](const Component& component) {
    const auto type = component.tag.type;
    if (component.is_text() || type == mustache::tag_type::comment ||
        type == mustache::tag_type::set_delimiter) {
      return Component::walk_control::walk;
    }
    if (const std::string problem = ProblemOf(component.tag); !problem.empty()) {
      report.Error({parsed.file_, LineAt(parsed.text_, component.position)}, problem);
      return Component::walk_control::stop;
    }
    const TagRule::Source source = RuleOf(Tag(component.tag.name).word)->source;
    parsed.uses_keys_ |= source == TagRule::Source::kKeys;
    parsed.uses_services_ |= source == TagRule::Source::kServices;
    return Component::walk_control::walk;
  });
  if (!report.status().ok()) return report.status();
  return parsed;
}

absl::StatusOr<std::string> Template::Render(const Snapshot& snapshot) const {
  mustache::mustache engine(text_);
  engine.set_custom_escape([](const std::string& value) { return value; });
  Lookup lookup(snapshot);
  std::string output = engine.render(lookup);
  if (lookup.problem().empty()) return output;
  return absl::InvalidArgumentError(absl::StrCat(file_, ": ", lookup.problem()));
}

}  // namespace stele::delivery
