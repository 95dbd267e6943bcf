#include "src/stele/delivery/layers.h"

#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"

namespace stele::delivery {
namespace {

// Each ends with a slash, except the outermost folder, which is "".
std::set<std::string> ListsOf(const text::StringMap& keys) {
  std::set<std::string> lists;
  std::set<std::string> maps;
  for (const auto& [name, value] : keys) {
    const text::Strings parts = absl::StrSplit(name, '/');
    std::string folder;
    for (const std::string& part : parts) {
      if (part == "0") lists.insert(folder);
      if (part.find_first_not_of("0123456789") != std::string::npos) maps.insert(folder);
      folder += part + "/";
    }
  }
  for (const std::string& map : maps) lists.erase(map);
  return lists;
}

}  // namespace

text::StringMap Overlay(text::StringMap lower, text::StringMap upper) {
  if (lower.empty()) return upper;
  const auto name_of = [](const std::string& list) { return list.substr(0, list.rfind('/')); };
  const std::set<std::string> upper_lists = ListsOf(upper);
  for (const std::string& list : ListsOf(lower)) {
    if (!upper_lists.contains(list) && !upper.contains(name_of(list))) continue;
    auto item = lower.lower_bound(list);
    while (item != lower.end() && item->first.starts_with(list)) item = lower.erase(item);
  }
  for (const std::string& list : upper_lists) lower.erase(name_of(list));
  upper.merge(lower);
  return upper;
}

std::string VariableName(std::string name, bool keeps_case) {
  for (char& each : name) {
    const auto c = static_cast<unsigned char>(each);
    if (absl::ascii_isascii(c) && !absl::ascii_isalnum(c)) each = '_';
  }
  return keeps_case ? name : absl::AsciiStrToUpper(name);
}

text::StringMap Respellings(const text::StringMap& keys, const Layers& layers, bool keeps_case) {
  const auto layer_of = [&layers](const std::string& name) {
    return layers.contains(name) ? layers.at(name) : 0;
  };
  text::StringMap last;  // by variable
  for (const auto& [name, layer] : layers) {
    std::string& known = last.try_emplace(VariableName(name, keeps_case), name).first->second;
    if (layer > layer_of(known)) known = name;
  }
  text::StringMap overridden;
  if (last.empty()) return overridden;
  for (const auto& [name, value] : keys) {
    const auto later = last.find(VariableName(name, keeps_case));
    if (later != last.end() && layer_of(later->second) > layer_of(name)) {
      overridden[name] = later->second;
    }
  }
  for (const std::string& list : ListsOf(keys)) {
    const auto first = overridden.lower_bound(list + "0");
    if (first == overridden.end() || !first->first.starts_with(list + "0")) continue;
    for (auto item = keys.lower_bound(list); item != keys.end() && item->first.starts_with(list);
         ++item) {
      if (layer_of(item->first) < layer_of(first->second)) overridden.try_emplace(item->first);
    }
  }
  return overridden;
}

}  // namespace stele::delivery
