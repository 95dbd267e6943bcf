#include "src/stele/config/spring_profiles.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/printable.h"

namespace stele::history {
namespace {

using text::Node;
using Profiles = std::set<std::string>;
using SpringSettings = std::map<std::string, text::Strings>;

constexpr char kOnProfile[] = "spring.config.activate.onprofile";
constexpr char kOnPlatform[] = "spring.config.activate.oncloudplatform";
constexpr char kLegacyOnProfile[] = "spring.profiles";

// To Spring, `maxSize`, `max-size` and `max_size` are one name.
std::string Relaxed(const std::string& name) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(name), {{"-", ""}, {"_", ""}});
}

// Calls `keeps` with the dotted name of each scalar and list, and removes those that it refuses.
void FilterProperties(Node& map, const std::string& path,
                      const std::function<bool(const std::string&, Node&)>& keeps) {
  std::vector<Node> kept;
  for (Node& child : map.children) {
    const std::string name = path + Relaxed(child.key);
    if (child.kind == Node::Kind::kMap) FilterProperties(child, name + ".", keeps);
    if (child.kind == Node::Kind::kMap || keeps(name, child)) kept.push_back(std::move(child));
  }
  map.children = std::move(kept);
}

// The items of a list, or of a text with commas.
text::Strings ItemsOf(const Node& node) {
  text::Strings items;
  for (const absl::string_view item : absl::StrSplit(node.text, ',', absl::SkipWhitespace())) {
    items.emplace_back(absl::StripAsciiWhitespace(item));
  }
  for (const Node& child : node.children) {
    for (std::string& item : ItemsOf(child)) items.push_back(std::move(item));
  }
  return items;
}

// Also removes the document's conditions.
SpringSettings TakeSettings(Node& document) {
  SpringSettings settings;
  FilterProperties(document, "", [&settings](const std::string& name, const Node& node) {
    if (name.starts_with("spring.")) {
      settings[name == kLegacyOnProfile ? kOnProfile : name] = ItemsOf(node);
    }
    return name != kOnProfile && name != kLegacyOnProfile;
  });
  return settings;
}

// Such as `prod & (eu | !cloud)`. As in Spring, & and | are mixed only with parentheses.
struct ProfileExpression {
  bool Take(absl::string_view mark) {
    rest = absl::StripLeadingAsciiWhitespace(rest);
    return absl::ConsumePrefix(&rest, mark);
  }

  bool Operand(int depth) {
    constexpr int kDepthMax = 64;
    if (depth < kDepthMax && Take("!")) return !Operand(depth + 1);
    if (depth < kDepthMax && Take("(")) {
      const bool value = Chain(depth + 1);
      is_valid &= Take(")");
      return value;
    }
    const std::string name(rest.substr(0, rest.find_first_of(" !&|()")));
    rest.remove_prefix(name.size());
    is_valid &= !name.empty();
    mentioned.insert(name);
    return active.contains(name);
  }

  bool Chain(int depth) {
    bool value = Operand(depth);
    const bool is_and = absl::StartsWith(absl::StripLeadingAsciiWhitespace(rest), "&");
    while (Take(is_and ? "&" : "|")) {
      const bool next = Operand(depth);
      value = is_and ? value && next : value || next;
    }
    return value;
  }

  absl::string_view rest;
  const Profiles& active;
  Profiles& mentioned;
  bool is_valid = true;
};

// `common` has the settings of the documents without a condition.
Profiles ActiveProfiles(text::Strings names, SpringSettings& common, Profiles& mentioned) {
  for (const std::string& name : common["spring.profiles.active"]) mentioned.insert(name);
  for (const std::string& name : common["spring.profiles.include"]) names.push_back(name);
  Profiles active;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!active.insert(names[i]).second) continue;
    const text::Strings& group = common["spring.profiles.group." + Relaxed(names[i])];
    if (!group.empty()) mentioned.insert(names[i]);
    names.insert(names.end(), group.begin(), group.end());
  }
  return active;
}

// A list is replaced as a whole, also by `hosts[0]`. A setting keeps its first spelling, so that
// its key is the same with every profile.
void RemoveOverridden(std::vector<Node>& documents) {
  struct Last {
    std::size_t document = 0;
    std::string name;
    Node node;
  };
  std::map<std::string, Last> lasts;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    FilterProperties(documents[i], "", [&](const std::string& name, const Node& node) {
      lasts[name.substr(0, FindListIndex(name))] = {i, name, node};
      return true;
    });
  }
  std::map<std::string, std::size_t> first_document;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    FilterProperties(documents[i], "", [&](const std::string& name, Node& node) {
      const std::string setting = name.substr(0, FindListIndex(name));
      const Last& last = lasts.at(setting);
      if (name != setting || last.name != setting) return last.document == i;
      if (last.document != i) {
        node = {last.node.kind, last.node.line, node.key, last.node.text, last.node.children};
      }
      return first_document.try_emplace(name, i).first->second == i;
    });
  }
}

// Otherwise the program would run with the settings of one profile under the name of another.
void SetActiveProfiles(Node& document, const text::Strings& profiles) {
  FilterProperties(document, "", [&profiles](const std::string& name, Node& node) {
    if (name != "spring.profiles.active" && name != "spring.profiles.active[0]") {
      return !name.starts_with("spring.profiles.active[");
    }
    node = {Node::Kind::kScalar, node.line, node.key.substr(0, FindListIndex(node.key)),
            absl::StrJoin(profiles, ",")};
    return true;
  });
}

}  // namespace

std::size_t FindListIndex(const std::string& name, std::size_t from) {
  for (std::size_t at = name.find('[', from); at != std::string::npos;
       at = name.find('[', at + 1)) {
    const std::size_t end = name.find_first_not_of("0123456789", at + 1);
    if (at > 0 && end != std::string::npos && end > at + 1 && name[end] == ']') return at;
  }
  return std::string::npos;
}

std::vector<Node> ActiveDocuments(std::vector<Node> documents, const text::Strings& profiles,
                                  const std::string& file, text::Report* report) {
  std::vector<SpringSettings> settings;
  SpringSettings common;
  for (Node& document : documents) {
    SpringSettings& own = settings.emplace_back(TakeSettings(document));
    if (!own[kOnProfile].empty() || !own[kOnPlatform].empty()) continue;
    for (const auto& [name, items] : own) common[name] = items;
  }
  Profiles mentioned = {"default"};
  const Profiles active = ActiveProfiles(profiles, common, mentioned);
  std::vector<Node> chosen;
  for (std::size_t i = 0; i < documents.size(); ++i) {
    const text::Location where = {file, documents[i].line};
    bool applies = settings[i][kOnProfile].empty();
    for (const std::string& condition : settings[i][kOnProfile]) {
      ProfileExpression expression = {condition, active, mentioned};
      applies |= expression.Chain(0);
      if (expression.is_valid && expression.rest.empty()) continue;
      report->Error(where, "the condition must be a profile, or such as a & (b | !c)");
    }
    if (applies && !settings[i][kOnPlatform].empty()) {
      report->Error(where, "this document depends on a cloud platform; give it a profile instead");
    } else if (applies) {
      SetActiveProfiles(documents[i], profiles);
      chosen.push_back(std::move(documents[i]));
    }
  }
  const std::string known = text::Printable(absl::StrJoin(mentioned, ", "));
  for (const std::string& profile : profiles) {
    if (mentioned.contains(profile)) continue;
    report->Error({file},
                  absl::StrCat("has no profile ", text::Quoted(profile), "; it has ", known));
  }
  RemoveOverridden(chosen);
  return chosen;
}

}  // namespace stele::history
