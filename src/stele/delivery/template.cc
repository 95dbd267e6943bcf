#include "src/stele/delivery/template.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <map>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/stele/delivery/expressions.h"
#include "src/stele/delivery/name_order.h"
#include "src/stele/supervisor/public_reason.h"
#include "src/stele/values/json_text.h"

namespace stele::delivery {
namespace {

using text::Json;

constexpr std::size_t kOutputBytesMax = std::size_t{64} << 20U;
// Nested loops could take for ever.
constexpr std::size_t kWorkMax = 2'000'000;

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
      {"config_id", false, kNone, kItem},
      {"item", false, kNone, kItem},
      {"index", false, kNone, kItem},
      {"name", false, kNone, kItem},
      {"value", false, kNone, kItem},
      {"instance", false, kNone, kItem},
      {"address", false, kNone, kItem},
      {"host", false, kNone, kItem},
      {"port", false, kNone, kItem},
      {"priority", false, kNone, kItem},
      {"weight", false, kNone, kItem},
      {"tags", true, kNone, kItem},
      {"meta", false, kRequired, kItem},
  });
  const auto found = std::ranges::find(kRules, word, &TagRule::word);
  return found == kRules.end() ? nullptr : &*found;
}

struct ServiceName {
  std::string service;
  std::string tag;  // empty for all instances
  bool is_valid = false;
};

// `web` or `canary.web`.
ServiceName ParseServiceName(const std::string& written) {
  const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(written));
  const std::size_t dot = name.find('.');
  if (dot == std::string::npos) return {name, "", name == stele::DnsLabel(name)};
  const std::string service = name.substr(dot + 1);
  const std::string tag = name.substr(0, dot);
  return {
      service, tag,
      !service.empty() && service == stele::DnsLabel(service) && stele::TagProblem(tag).empty()};
}

// Empty if the tag is right.
std::string ProblemOf(const Piece& tag, const TagRule* rule) {
  if (rule == nullptr) {
    return absl::StrCat("unknown tag ", text::Quoted(tag.text),
                        "; write {{key NAME}} for a key, or see `stele help render`");
  }
  if (rule->is_section == (tag.kind == Piece::Kind::kValue)) {
    return rule->is_section
               ? absl::StrCat("`", tag.text, "` is a section: {{#...}} and {{/...}}")
               : absl::StrCat("`", tag.text, "` is not a section; {{#has NAME}} tests for a key");
  }
  if (rule->argument ==
      (tag.argument.empty() ? TagRule::Argument::kRequired : TagRule::Argument::kNone)) {
    return absl::StrCat("`", tag.text, tag.argument.empty() ? "` needs a name" : "` takes no name");
  }
  if (tag.text == "service" && tag.argument != "." && !tag.argument.starts_with("./") &&
      !ParseServiceName(tag.argument).is_valid) {
    return absl::StrCat("`", text::Printable(tag.argument),
                        "` cannot be a service; write NAME or TAG.NAME, without quotes or domain");
  }
  return "";
}

// Empty if the expression is right.
std::string SyntaxProblemOf(const std::string& expression, Expressions& expressions) {
  std::string problem(expressions.CheckSyntax(expression).message());
  if (!problem.empty() &&
      std::ranges::count(expression, '{') > std::ranges::count(expression, '}')) {
    problem += "; `}}` ends the tag, so write `} }` inside an expression";
  }
  return problem;
}

// Whether the expression has the word, other than as a field or a part of a name.
bool MentionsVariable(const std::string& expression, const std::string& name) {
  const std::string padded = absl::StrCat("  ", expression, " ");
  const auto joins = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '"' || c == '\'';
  };
  for (std::size_t at = padded.find(name); at != std::string::npos;
       at = padded.find(name, at + 1)) {
    const bool is_field = padded[at - 1] == '.' && padded[at - 2] != '.';
    const char next = padded[at + name.size()];
    if (!is_field && !joins(padded[at - 1]) && !joins(next) && next != '/') return true;
  }
  return false;
}

bool HasKeyUnder(const text::StringMap& keys, const std::string& start) {
  const auto next = keys.lower_bound(start);
  return next != keys.end() && next->first.starts_with(start);
}

// The value of a section is true, false, or a list of items, which are objects.
class Rendering {
 public:
  Rendering(const std::vector<Piece>& pieces, const std::string& file, const Snapshot& snapshot)
      : pieces_(pieces), file_(file), snapshot_(snapshot) {
    for (const stele::ServiceRecord& record : snapshot.services) {
      Json& instance = services_[record.service()].emplace_back();
      instance["instance"] = record.Instance();
      instance["address"] = record.Address();
      instance["host"] = record.host;
      instance["port"] = record.port;
      instance["priority"] = record.priority;
      instance["weight"] = record.weight;
      if (!record.tags.empty()) instance["tags"] = record.tags;
      if (!record.meta.empty()) instance["meta"] = record.meta;
    }
  }

  absl::StatusOr<std::string> Run(const std::string& config_id) {
    outermost_["config_id"] = config_id;
    items_ = {&outermost_};
    Write(0, pieces_.size());
    if (!problem_.ok()) return problem_;
    return std::move(output_);
  }

 private:
  Json Fail(const std::string& problem) {
    problem_.Update(TemplateError(file_, line_, problem));
    return false;
  }

  void Write(std::size_t first, std::size_t end) {
    for (std::size_t i = first; i < end && problem_.ok(); ++i) {
      const Piece& piece = pieces_[i];
      line_ = piece.line;
      if (piece.kind == Piece::Kind::kText) {
        output_ += piece.text;
      } else if (piece.kind == Piece::Kind::kValue) {
        Print(Evaluate(piece));
      } else if (piece.kind != Piece::Kind::kSilent) {
        WriteSection(i);
        i = piece.end;
      }
      if (output_.size() > kOutputBytesMax) Fail("the result has more than 64 MiB");
      if (work_ > kWorkMax) Fail("the template makes more than two million lookups");
    }
  }

  void Print(const Json& value) {
    if (value.is_null()) Fail("the expression gives nil; add a default with `or`");
    if (value.is_structured()) Fail("the value is a table; use a section, or tojson()");
    if (value.is_number_float() && !std::isfinite(value.get<double>())) Fail("division by zero");
    if (problem_.ok()) output_ += value.is_string() ? value.get<std::string>() : value.dump();
  }

  void WriteSection(std::size_t index) {
    const Piece& section = pieces_[index];
    Json value = Evaluate(section);
    const bool is_inverted = section.kind == Piece::Kind::kInverted;
    work_ += value.size();
    if ((value == false || value.empty()) != is_inverted) return;
    if (is_inverted || value.is_boolean()) return Write(index + 1, section.end);
    if (!value.is_array()) return WriteItem(index, ItemOf(std::move(value)));
    for (std::size_t i = 0; i < value.size() && problem_.ok(); ++i) {
      Json item = section.text == "lua" || section.text == "tags" ? ItemOf(std::move(value[i]))
                                                                  : std::move(value[i]);
      item["first"] = i == 0;
      item["last"] = i + 1 == value.size();
      item["index"] = i;
      WriteItem(index, item);
    }
  }

  // Its fields stay inside `item`, so that data cannot hide the fields of the sections around it.
  static Json ItemOf(Json value) {
    Json item;
    item["item"] = std::move(value);
    return item;
  }

  void WriteItem(std::size_t section, const Json& item) {
    items_.push_back(&item);
    Write(section + 1, pieces_[section].end);
    items_.pop_back();
  }

  const Json* ItemWith(const std::string& name) const {
    for (std::size_t i = items_.size(); i-- > 0;) {
      if (items_[i]->contains(name)) return items_[i];
    }
    return nullptr;
  }

  const Json* FieldOfItem(const std::string& name) const {
    const Json* const item = ItemWith(name);
    return item == nullptr ? nullptr : &item->at(name);
  }

  // One instance without them must not keep the file from following the others.
  static Json LabelsOf(const Json& instance, const Piece& tag) {
    if (tag.text == "tags") return instance.value("tags", Json::array());
    return instance.value("meta", Json::object()).value(tag.argument, "");
  }

  // `./x` is x in the current folder, and `.` is the current key.
  std::string Resolved(const std::string& name) {
    if (name != "." && !name.starts_with("./")) return name;
    const Json* const path = FieldOfItem(name == "." ? "key" : "folder");
    if (path != nullptr) return path->get<std::string>() + name.substr(name == "." ? 1 : 2);
    Fail(absl::StrCat(text::Quoted(name), " needs a section `", name == "." ? "keys" : "folders",
                      "` around it"));
    return "";
  }

  Json Evaluate(const Piece& tag) {
    ++work_;
    if (tag.text == "lua") return Compute(tag.argument);
    if (tag.text == "services") return Services();
    if (tag.text == "service" && !tag.argument.starts_with('.')) return Instances(tag.argument);
    if (RuleOf(tag.text)->source != TagRule::Source::kItem) return FromKeys(tag);
    if (tag.text == "tags" || tag.text == "meta") {
      if (const Json* const instance = ItemWith("address")) return LabelsOf(*instance, tag);
    } else if (const Json* const field = FieldOfItem(tag.text)) {
      return *field;
    }
    return Fail(absl::StrCat("`", tag.text, "` is not in a section whose items have it"));
  }

  Json Compute(const std::string& expression) {
    if (!std::exchange(has_globals_, true)) {
      problem_.Update(expressions_.Define("keys", snapshot_.keys));
      problem_.Update(expressions_.Define("services", services_));
    }
    absl::StatusOr<Json> value = expressions_.Evaluate(expression);
    if (value.ok()) return *std::move(value);
    // An expression can put a value into its error.
    problem_.Update(supervisor::WithPublicReason(
        TemplateError(file_, line_, std::string(value.status().message())),
        std::string(TemplateError(file_, line_, "the expression has failed").message())));
    return false;
  }

  // The spellings of other template languages would otherwise be keys that do not exist.
  bool IsMisspelled(const std::string& written, const std::string& name) const {
    if (HasKeyUnder(snapshot_.keys, name)) return false;
    return written.find_first_of("\"'`*|$()") != std::string::npos || written.starts_with("../") ||
           (written.find(' ') != std::string::npos &&
            written.find_first_of("=<>&") != std::string::npos) ||
           (written.starts_with('/') && !HasKeyUnder(snapshot_.keys, "/"));
  }

  // A template that names both spellings means two keys.
  std::string LastSpellingOf(const Piece& tag, const std::string& name) const {
    const auto later = respellings_.find(tag.argument);
    const bool is_overridden = later != respellings_.end() && !later->second.empty() &&
                               !std::ranges::contains(pieces_, later->second, &Piece::argument);
    return is_overridden ? later->second : name;
  }

  Json FromKeys(const Piece& tag) {
    const std::string name = Resolved(tag.argument);
    const auto& keys = snapshot_.queue_keys.contains(name) ? snapshot_.queue_keys : snapshot_.keys;
    if (IsMisspelled(tag.argument, name)) {
      return Fail(absl::StrCat(
          "`", text::Printable(tag.argument),
          "` names no key; write the name below the prefix, without quotes, a leading slash or a "
          "star, and use {{#lua ...}} for expressions"));
    }
    if (tag.text == "keys" || tag.text == "folders") return Children(name, tag.text == "folders");
    const auto found = keys.find(LastSpellingOf(tag, name));
    const bool exists = found != keys.end();
    if (tag.text == "has") return exists;
    if (tag.text == "enabled") return exists && IsEnabled(name, found->second);
    if (!exists) {
      return Fail(absl::StrCat("there is no key ", text::Quoted(name), " under the prefix"));
    }
    if (tag.text == "service") return Instances(found->second);
    if (tag.text == "key") return found->second;
    if (text::IsUtf8(found->second)) return values::JsonString(found->second);
    return Fail(absl::StrCat("the value of ", text::Quoted(name), " is not text"));
  }

  bool IsEnabled(const std::string& name, const std::string& value) {
    const std::string word = absl::AsciiStrToLower(absl::StripAsciiWhitespace(value));
    bool is_enabled = word == "on";
    if (!is_enabled && word != "off" && !word.empty() && !absl::SimpleAtob(word, &is_enabled)) {
      Fail(absl::StrCat("the value of ", text::Quoted(name), " must be true or false"));
    }
    return is_enabled;
  }

  // All keys in the folder and below it, or the folders directly in it.
  Json Children(std::string folder, bool lists_folders) const {
    if (!folder.empty() && !folder.ends_with('/')) folder += '/';
    // A template gets the candidates of an election only by naming it.
    const bool is_queue = !lists_folders && !HasKeyUnder(snapshot_.keys, folder);
    const text::StringMap& keys = is_queue ? snapshot_.queue_keys : snapshot_.keys;
    std::multimap<std::string, Json> items;
    std::string previous;
    for (auto key = keys.upper_bound(folder); key != keys.end() && key->first.starts_with(folder);
         ++key) {
      const std::string name = key->first.substr(folder.size());
      const std::size_t slash = name.find('/');
      if (!lists_folders && (!is_queue || slash == std::string::npos)) {
        items.emplace(ListOrderOf(name),
                      text::StringMap{{"name", name}, {"value", key->second}, {"key", key->first}});
      } else if (lists_folders && slash != std::string::npos &&
                 (previous.empty() || !name.starts_with(previous))) {
        previous = name.substr(0, slash + 1);
        items.emplace(ListOrderOf(previous), text::StringMap{{"name", name.substr(0, slash)},
                                                             {"folder", folder + previous}});
      }
    }
    Json list = Json::array();
    for (auto& [order, item] : items) list.push_back(std::move(item));
    return list;
  }

  Json Instances(const std::string& written) const {
    const ServiceName name = ParseServiceName(written);
    Json instances = Json::array();
    if (!name.is_valid) return instances;
    for (Json& instance : services_.value(name.service, Json::array())) {
      const text::Strings tags = instance.value("tags", text::Strings());
      if (name.tag.empty() || std::ranges::contains(tags, name.tag)) {
        instances.push_back(std::move(instance));
      }
    }
    return instances;
  }

  Json Services() {
    work_ += snapshot_.services.size();
    Json list = Json::array();
    for (auto service = services_.begin(); service != services_.end(); ++service) {
      Json& item = list.emplace_back();
      item["name"] = service.key();
      item["instances"] = *service;
    }
    return list;
  }

  const std::vector<Piece>& pieces_;
  const std::string& file_;
  const Snapshot& snapshot_;
  const text::StringMap respellings_ =
      Respellings(snapshot_.keys, snapshot_.layers, /*keeps_case=*/false);
  Json services_ = Json::object();  // the instances of each
  Json outermost_;                  // the fields that need no section
  std::vector<const Json*> items_;  // of the sections around the tag, outermost first
  Expressions expressions_{[this](const std::string& name) { return FieldOfItem(name); }};
  bool has_globals_ = false;
  std::size_t work_ = 0;
  int line_ = 0;
  absl::Status problem_;
  std::string output_;
};

}  // namespace

absl::StatusOr<Template> Template::Parse(const std::string& text, const std::string& file) {
  STELE_TRY_ASSIGN(std::vector<Piece> pieces, ParsePieces(text, file));
  Template parsed(std::move(pieces), file);
  parsed.text_ = text;
  Expressions expressions(nullptr);
  for (const Piece& tag : parsed.pieces_) {
    if (tag.kind == Piece::Kind::kText || tag.kind == Piece::Kind::kSilent) continue;
    const TagRule* const rule = RuleOf(tag.text);
    const std::string problem =
        tag.text == "lua" ? SyntaxProblemOf(tag.argument, expressions) : ProblemOf(tag, rule);
    if (!problem.empty()) return TemplateError(file, tag.line, problem);
    const auto uses = [&](TagRule::Source source, const char* variable) {
      return rule == nullptr ? MentionsVariable(tag.argument, variable) : rule->source == source;
    };
    parsed.uses_keys_ |= uses(TagRule::Source::kKeys, "keys");
    if (uses(TagRule::Source::kServices, "services")) {
      const bool is_named = tag.text == "service" && !tag.argument.starts_with('.');
      parsed.services_.insert(is_named ? ParseServiceName(tag.argument).service : "");
    }
  }
  return parsed;
}

absl::StatusOr<std::string> Template::Render(const Snapshot& snapshot,
                                             const std::string& config_id) const {
  return Rendering(pieces_, file_, snapshot).Run(config_id);
}

}  // namespace stele::delivery
