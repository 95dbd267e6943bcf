#include "src/base/text/ini_file.h"

#include <ini.h>

#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::text {
namespace {

constexpr std::size_t kSectionBytesMax = 256;
constexpr std::size_t kIniValuesMax = 100'000;

// Gives inih one line at a time. By itself, inih takes every indented line for a continuation, and
// cuts the names of sections after 49 bytes.
class IniReader {
 public:
  IniReader(const std::string& text, const std::string& file, Report& report)
      : rest_(text), place_{file}, report_(report) {}

  Node Read() {
    ini_allow_inline_comments = false;
    ini_allow_bom = false;
    ini_use_stack = false;
    ini_stop_on_first_error = true;
    ini_max_line = ini_initial_alloc = static_cast<int>(rest_.size()) + 3;
    const auto next = [](char* buffer, int size, void* self) -> char* {
      const std::optional<absl::string_view> line = static_cast<IniReader*>(self)->NextLine();
      if (!line) return nullptr;
      buffer[line->copy(buffer, static_cast<std::size_t>(size) - 1)] = '\0';
      return buffer;
    };
    const auto add = [](void* self, const char* /*section*/, const char* name, const char* value) {
      static_cast<IniReader*>(self)->Add(name, value);
      return 1;
    };
    if (ini_parse_stream(next, this, add, this) != 0) {
      report_.Error(place_,
                    "expected `[section]` or `name = value`; write `name =` for an empty value, "
                    "and begin a comment with ; or #");
    }
    return std::move(map_);
  }

 private:
  std::optional<absl::string_view> NextLine() {
    for (std::size_t breaks = 1; !rest_.empty() && report_.status().ok();) {
      const absl::string_view whole = rest_.substr(0, rest_.find('\n'));
      rest_.remove_prefix(whole.size() + (whole.size() < rest_.size() ? 1 : 0));
      ++place_.line;
      const absl::string_view line = absl::StripAsciiWhitespace(whole);
      if (line.empty()) ++breaks;
      if (line.empty() || line[0] == ';' || line[0] == '#') continue;
      if (absl::StrContains(line, '\0')) report_.Error(place_, "has a zero byte");
      const std::size_t indentation = whole.find(line[0]);
      if (indentation > key_indentation_) {
        Continue(line, std::exchange(breaks, 1));
        continue;
      }
      key_indentation_ = indentation;
      if (line[0] == '[') BeginSection(line);
      return line;
    }
    return std::nullopt;
  }

  void BeginSection(absl::string_view line) {
    key_indentation_ = std::string::npos;
    const std::size_t end = line.find(']');
    const absl::string_view name = absl::StripAsciiWhitespace(line.substr(1, end - 1));
    const absl::string_view after = absl::StripAsciiWhitespace(line.substr(end + 1));
    if (name.empty() || name.size() > kSectionBytesMax ||
        (!after.empty() && after[0] != ';' && after[0] != '#')) {
      report_.Error(place_,
                    "expected `[section]` alone in the line, with a name of at most 256 bytes");
    }
    if (name == "DEFAULT") report_.Warn(place_, "the other sections do not inherit from [DEFAULT]");
    folder_ = absl::StrCat(name, "/");
  }

  void Continue(absl::string_view line, std::size_t breaks) {
    Node& last = map_.children.back();
    if (line[0] == '[' || line.find_first_of("=:") != std::string::npos) {
      report_.Warn(place_,
                   "the line is indented, so it continues the value of " + Quoted(last.key));
    }
    absl::StrAppend(&last.text, std::string(breaks, '\n'), line);
  }

  void Add(const std::string& name, const std::string& value) {
    if (name.empty()) report_.Error(place_, "the value has no name");
    if (absl::StrContains(name, "\xc2\xa0") || value.starts_with("\xc2\xa0")) {
      report_.Error(place_, "has a no-break space; replace it with a plain space");
    }
    if (value.starts_with('"') || value.starts_with('\'')) {
      report_.Warn(place_, "the quotes are part of the value");
    }
    for (const char* mark : {" ;", "\t;", " #", "\t#"}) {
      if (!absl::StrContains(" " + value, mark)) continue;
      report_.Warn(place_, "what follows ; or # is part of the value; give a comment its own line");
    }
    map_.children.push_back({Node::Kind::kScalar, place_.line, folder_ + name, value});
    if (map_.children.size() > kIniValuesMax) {
      report_.Error(place_, "too many values; split the file");
    }
  }

  absl::string_view rest_;
  Location place_;
  Report& report_;
  std::string folder_;
  std::size_t key_indentation_ = std::string::npos;  // of the line that the next could continue
  Node map_ = {Node::Kind::kMap};
};

}  // namespace

Node ParseIni(const std::string& text, const std::string& file, Report& report) {
  return IniReader(text, file, report).Read();
}

}  // namespace stele::text
