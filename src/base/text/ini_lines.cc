#include "src/base/text/ini_lines.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace stele::text {
namespace {

constexpr std::size_t kSectionBytesMax = 256;
constexpr std::size_t kIniValuesMax = 100'000;

bool IsIniComment(absl::string_view line) {
  line = absl::StripLeadingAsciiWhitespace(line);
  return absl::StartsWith(line, ";") || absl::StartsWith(line, "#");
}

// Two backslashes are an escaped one.
bool EndsWithSingleBackslash(absl::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

class IniLineReader {
 public:
  IniLineReader(const std::string& text, const std::string& file, const IniDialect* dialect,
                Report& report)
      : rest_(text), place_{file}, dialect_(dialect), report_(report) {}

  std::vector<IniLine> Read() {
    for (std::size_t breaks = 1; !rest_.empty() && report_.status().ok();) {
      const absl::string_view whole = TakeLine();
      const absl::string_view line = absl::StripAsciiWhitespace(whole);
      if (line.empty()) ++breaks;
      if (line.empty() || IsIniComment(line)) continue;
      const std::size_t indentation = whole.find(line[0]);
      const bool is_deeper = indentation > setting_indentation_;
      if (dialect_ == nullptr && is_deeper) {
        Continue(line, breaks);
      } else if (line[0] == '[') {
        BeginSection(line);
      } else if (absl::StartsWith(line, "!include") && !absl::StrContains(line, '=')) {
        report_.Warn(place_, "the included files are not read; apply them separately");
      } else {
        setting_indentation_ = indentation;
        AddSetting(whole, is_deeper);
      }
      if (dialect_ == nullptr) WarnOfBackslash(line);
      breaks = 1;
    }
    return std::move(lines_);
  }

 private:
  absl::string_view NextLine() const { return rest_.substr(0, rest_.find('\n')); }

  absl::string_view TakeLine() {
    const absl::string_view line = NextLine();
    rest_.remove_prefix(std::min(line.size() + 1, rest_.size()));
    ++place_.line;
    if (!IsIniComment(line) && absl::StrContains(line, '\0')) {
      report_.Error(place_, "has a zero byte");
    }
    return line;
  }

  void BeginSection(absl::string_view line) {
    setting_indentation_ = std::string::npos;
    const std::size_t end = line.find(']');
    const absl::string_view name = absl::StripAsciiWhitespace(line.substr(1, end - 1));
    if (end == std::string::npos || name.empty() || name.size() > kSectionBytesMax ||
        !BeforeIniComment(line.substr(end + 1)).empty()) {
      report_.Error(place_,
                    "expected `[section]` alone in the line, with a name of at most 256 bytes");
    }
    if (name == "DEFAULT") report_.Warn(place_, "the other sections do not inherit from [DEFAULT]");
    section_ = place_.line;
    folder_ = absl::StrCat(name, "/");
  }

  void AddSetting(absl::string_view line, bool is_deeper) {
    const int number = place_.line;
    std::string text(line);
    if (dialect_ != nullptr && dialect_->joint) JoinContinuedLines(text);
    if (dialect_ != nullptr && dialect_->collapses_blanks) absl::RemoveExtraAsciiWhitespace(&text);
    absl::StripAsciiWhitespace(&text);
    if (!text.empty()) {
      lines_.push_back({number, section_, folder_, std::move(text), "", is_deeper});
    }
    if (lines_.size() > kIniValuesMax) report_.Error(place_, "too many values; split the file");
  }

  void JoinContinuedLines(std::string& text) {
    absl::string_view line = text;
    while (EndsWithSingleBackslash(line)) {
      while (dialect_->skips_comments_when_joining && IsIniComment(NextLine())) TakeLine();
      line = TakeLine();
      text.pop_back();
      absl::StrAppend(&text, *dialect_->joint, line);
    }
    if (absl::EndsWith(absl::StripTrailingAsciiWhitespace(line), "\\")) {
      report_.Warn(place_, "only a single backslash at the very end continues a line");
    }
  }

  void Continue(absl::string_view line, std::size_t breaks) {
    IniLine& last = lines_.back();
    // Words below a name without a value are the usual way to write a list for configparser.
    const bool is_list = last.text.find_first_of("=:") == last.text.size() - 1;
    if (line[0] == '[' || line.find_first_of("=:") != std::string::npos ||
        (!is_list && IsOptionWord(BeforeIniComment(line)))) {
      report_.Warn(place_, absl::StrCat("the line is indented, so it continues the value in line ",
                                        last.number));
    }
    absl::StrAppend(&last.indented, std::string(breaks, '\n'), line);
  }

  void WarnOfBackslash(absl::string_view line) {
    if (line.back() != '\\' || absl::StripAsciiWhitespace(NextLine()).empty()) return;
    report_.Warn(place_, "the final backslash is part of the value, and does not join the lines");
  }

  absl::string_view rest_;
  Location place_;
  const IniDialect* const dialect_;
  Report& report_;
  int section_ = 0;
  std::string folder_;
  std::size_t setting_indentation_ = std::string::npos;  // of the line that the next could continue
  std::vector<IniLine> lines_;
};

}  // namespace

std::vector<IniLine> ReadIniLines(const std::string& text, const std::string& file,
                                  const IniDialect* dialect, Report& report) {
  return IniLineReader(text, file, dialect, report).Read();
}

bool IsOptionWord(absl::string_view text) {
  return !text.empty() && absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::ranges::all_of(text, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
         });
}

absl::string_view BeforeIniComment(absl::string_view text) {
  return absl::StripAsciiWhitespace(text.substr(0, text.find_first_of(";#")));
}

}  // namespace stele::text
