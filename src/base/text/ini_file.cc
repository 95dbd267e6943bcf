#include "src/base/text/ini_file.h"

#include <fnmatch.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace stele::text {
namespace {

constexpr std::size_t kNowhere = std::string::npos;
constexpr std::size_t kSectionBytesMax = 256;
constexpr std::size_t kIniValuesMax = 100'000;

std::string Trimmed(const std::string& text) {
  return std::string(absl::StripAsciiWhitespace(text));
}

// Two backslashes are an escaped one.
bool EndsWithSingleBackslash(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

// Whether the text could be an option without a value: one word, such as `skip-name-resolve`.
bool IsOptionWord(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
}

// Many programs take `max_size`, `Max-Size` and `max - size` for one name.
std::string FoldedName(const std::string& name) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(name), {{"_", "-"}, {" ", ""}});
}

bool IsListName(const IniDialect& dialect, const std::string& name) {
  const Strings patterns = absl::StrSplit(std::string(dialect.list_names), ' ', absl::SkipEmpty());
  return std::ranges::any_of(patterns, [folded = FoldedName(name)](const std::string& pattern) {
    return fnmatch(pattern.c_str(), folded.c_str(), 0) == 0;
  });
}

// `quote` is the one that is open at the start of the line, and then at its end, or 0.
std::string WithoutEndComment(const IniDialect& dialect, std::string line, char& quote) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char c = line[at];
    if (c == '\\' && (quote != 0 || line[at + 1] == '"' || line[at + 1] == '\\')) {
      ++at;
    } else if (quote != 0) {
      if (c == quote) quote = 0;
    } else if (dialect.quotes.contains(c)) {
      quote = c;
    } else if (dialect.end_comments.contains(c)) {
      line.resize(at);
    }
  }
  return line;
}

class IniReader {
 public:
  IniReader(const std::string& text, const std::string& file, const IniDialect& dialect,
            Report& report)
      : rest_(text), place_{file}, dialect_(dialect), report_(report) {}

  Node Read() {
    while (!rest_.empty() && report_.status().ok()) {
      const std::string whole = TakeLine();
      const std::string line = Trimmed(whole);
      place_.line = lines_taken_;
      if (line.empty() || IsComment(line)) continue;
      const std::size_t indentation = whole.find(line[0]);
      if (dialect_.is_plain() && indentation > indentation_) {
        Refuse("the line is indented further than the one before");
      } else if (line[0] == '[') {
        BeginSection(line);
      } else {
        indentation_ = indentation;
        AddSetting(Trimmed(WithContinuedLines(whole)));
      }
    }
    return std::move(map_);
  }

 private:
  void Error(const std::string& message) { report_.Error(place_, message); }

  // For a line that another dialect may read.
  void Refuse(const std::string& cause) {
    Error(dialect_.is_plain()
              ? absl::StrCat(cause, ", which INI dialects read differently; add --format ",
                             kIniDialectNames)
              : absl::StrCat(cause, "; correct the line, or check --format"));
  }

  std::string NextLine() const { return std::string(rest_.substr(0, rest_.find('\n'))); }

  std::string TakeLine() {
    std::string line = NextLine();
    rest_.remove_prefix(std::min(line.size() + 1, rest_.size()));
    ++lines_taken_;
    return line;
  }

  bool IsComment(const std::string& line) const {
    return dialect_.line_comments.contains(Trimmed(line)[0]);
  }

  void BeginSection(const std::string& line) {
    const std::size_t end = line.find(']');
    const std::string name = Trimmed(line.substr(1, end - 1));
    const std::string rest = line.substr(end + 1);
    if (end == kNowhere || name.empty() || name.size() > kSectionBytesMax ||
        !(rest.empty() || IsComment(rest))) {
      Error("expected `[section]` alone in the line, with a name of at most 256 bytes");
    }
    indentation_ = kNowhere;
    section_line_ = place_.line;
    folder_ = name + "/";
  }

  // Without comments.
  std::string WithContinuedLines(const std::string& first) {
    char quote = 0;
    std::string text;
    std::string line = WithoutEndComment(dialect_, first, quote);
    while (dialect_.joint && EndsWithSingleBackslash(line)) {
      text.append(line, 0, line.size() - 1).append(*dialect_.joint);
      while (dialect_.skips_comments_when_joining && IsComment(NextLine())) TakeLine();
      line = WithoutEndComment(dialect_, TakeLine(), quote);
    }
    if (dialect_.joint && EndsWithSingleBackslash(Trimmed(line))) {
      Error("a backslash continues a line only at its very end; remove the spaces behind it");
    }
    return text + line;
  }

  // The lines that continue a value by their indentation, each after a line feed.
  std::string TakeIndentedLines() {
    std::string text;
    while (dialect_.continues_indented_lines && !rest_.empty()) {
      const std::string line = Trimmed(NextLine());
      if (!line.empty() && !IsComment(line) && NextLine().find(line[0]) <= indentation_) break;
      if (!IsComment(TakeLine())) absl::StrAppend(&text, "\n", line);
    }
    absl::StripTrailingAsciiWhitespace(&text);
    return text;
  }

  void AddSetting(const std::string& line) {
    if (line.empty()) return;
    if (line.starts_with("!include") && IsListName(dialect_, "!include")) {
      // MySQL's directive belongs to no section.
      const std::size_t end = std::min(line.find_first_of(" \t"), line.size());
      return Add("", line.substr(0, end), Trimmed(line.substr(end)));
    }
    const std::size_t separator = line.find_first_of(dialect_.separators);
    if (separator == kNowhere) {
      if (!dialect_.bare_value || !IsOptionWord(line)) {
        return Refuse("the line is not `name = value`");
      }
      return Add(folder_, line, std::string(*dialect_.bare_value));
    }
    const std::string name = Trimmed(line.substr(0, separator));
    const std::string typed = Trimmed(line.substr(separator + 1));
    if (name.empty()) return Error("the value has no name");
    if (name.contains("\xc2\xa0") || typed.starts_with("\xc2\xa0")) {
      return Error("has a no-break space; replace it with a plain space");
    }
    if (name.find_first_of(dialect_.has_colons_in_names ? ";#" : ";#:") != kNowhere) {
      return Refuse("the name has a colon, a ; or a #");
    }
    const std::optional<std::string> value = dialect_.value_of(typed);
    if (!value) return Refuse(dialect_.value_error);
    Add(folder_, name, *value + TakeIndentedLines());
  }

  void Add(const std::string& folder, const std::string& name, std::string value) {
    Node node = {Node::Kind::kScalar, place_.line, folder + name, std::move(value)};
    if (++value_count_ > kIniValuesMax) return Error("too many values; split the file");
    const auto [position, is_new] =
        positions_.emplace(folder + FoldedName(name), map_.children.size());
    if (is_new) return map_.children.push_back(std::move(node));
    Node& first = map_.children[position->second];
    const std::string repeats = absl::StrCat("the name repeats that in line ", first.line);
    const bool is_list = IsListName(dialect_, name);
    if (first.key != node.key) return Error(repeats + " in another spelling; use one spelling");
    if (!is_list && !dialect_.takes_last_value) return Refuse(repeats);
    // To systemd-networkd, each [Route] is a route of its own.
    if (first.line < section_line_ && !dialect_.takes_last_value) {
      return Error(repeats + ", in a section of the same name; join the two sections");
    }
    // An empty value starts a list anew.
    if (!is_list || node.text.empty()) {
      first = std::move(node);
    } else if (first.kind == Node::Kind::kList) {
      first.children.push_back(std::move(node));
    } else {
      first = {Node::Kind::kList, first.line, first.key, "", {first, node}};
    }
  }

  std::string_view rest_;
  int lines_taken_ = 0;
  Location place_;  // of the first line of the current setting
  const IniDialect& dialect_;
  Report& report_;
  int section_line_ = 0;
  std::string folder_;                  // "section/", or empty before the first section
  std::size_t indentation_ = kNowhere;  // of the section's last setting
  std::size_t value_count_ = 0;
  Node map_ = {Node::Kind::kMap};
  std::map<std::string, std::size_t> positions_;  // among the children of `map_`, by folded name
};

}  // namespace

Node ParseIni(const std::string& text, const std::string& file, const IniDialect& dialect,
              Report& report) {
  return IniReader(text, file, dialect, report).Read();
}

}  // namespace stele::text
