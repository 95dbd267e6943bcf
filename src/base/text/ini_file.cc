#include "src/base/text/ini_file.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/text/ini_dialect.h"
#include "src/base/text/ini_lines.h"

namespace stele::text {
namespace {

constexpr std::size_t kNowhere = std::string::npos;

bool IsIniBlank(char c) { return c == ' ' || c == '\t'; }

// `name: value`, which none of the named dialects has.
bool HasOnlyColon(const IniLine& line) {
  return !absl::StrContains(line.text, '=') && absl::StrContains(BeforeIniComment(line.text), ':');
}

bool HasColonBeforeEquals(const IniLine& line) {
  const std::size_t equals = line.text.find('=');
  return equals != kNowhere && line.text.find(':') < equals;
}

bool HasCommentMark(const std::string& text) {
  return std::ranges::any_of(std::array{" ;", "\t;", " #", "\t#"}, [&text](const char* mark) {
    return absl::StrContains(" " + text, mark);
  });
}

class IniTree {
 public:
  IniTree(const std::string& file, const IniDialect* dialect, Report& report)
      : place_{file}, dialect_(dialect), report_(report) {}

  Node Read(const std::vector<IniLine>& lines) {
    uses_colons_ = std::ranges::any_of(lines, HasOnlyColon);
    for (const IniLine& line : lines) {
      if (!report_.status().ok()) break;
      place_.line = line.number;
      if (line.is_deeper) Warn("the line is indented, but is stored as a setting of its own");
      section_ = line.section;
      const std::size_t separator = SeparatorOf(line);
      if (separator == kNowhere) {
        AddOption(line);
      } else {
        AddValue(line, separator);
      }
    }
    return std::move(map_);
  }

 private:
  void Warn(const std::string& message) { report_.Warn(place_, message); }

  bool HasOptions() const { return dialect_ != nullptr && dialect_->bare_value.has_value(); }

  std::size_t SeparatorOf(const IniLine& line) {
    const std::size_t equals = line.text.find('=');
    if (HasOptions() && line.text.find_first_of(";#") < equals) return kNowhere;
    if (dialect_ != nullptr) return equals;
    if (!HasColonBeforeEquals(line)) return line.text.find_first_of("=:");
    const std::size_t colon = line.text.find(':');
    const bool has_blank = IsIniBlank(line.text[colon + 1]);
    // Names are printed unmasked, so only the line's own form may lengthen its name: nobody writes
    // `a:b = c` for configparser.
    if (!uses_colons_ && !has_blank && IsIniBlank(line.text[equals - 1])) {
      Warn("the name ends at =, and includes the colon");
      return equals;
    }
    if (uses_colons_ && has_blank) return colon;
    const std::string advice = "; for a name with a colon, write `a:b = value`";
    if (positions_.contains(line.folder + line.text.substr(0, colon))) {
      report_.Error(place_, "the name ends at the colon, and repeats an earlier one" + advice);
    }
    Warn("the name ends at the colon" + advice);
    return colon;
  }

  void AddOption(const IniLine& line) {
    const std::string name(BeforeIniComment(line.text));
    if (!HasOptions() || !IsOptionWord(name)) {
      return report_.Error(place_,
                           "expected `[section]` or `name = value`; write `name =` for an empty "
                           "value, and begin a comment with ; or #");
    }
    Add(line.folder + name, std::string(dialect_->bare_value.value_or("")));
  }

  void AddValue(const IniLine& line, std::size_t separator) {
    const std::string name(absl::StripAsciiWhitespace(line.text.substr(0, separator)));
    const std::string value(absl::StripAsciiWhitespace(line.text.substr(separator + 1)));
    if (name.empty()) report_.Error(place_, "the value has no name");
    if (absl::StrContains(name, "\xc2\xa0") || value.starts_with("\xc2\xa0")) {
      report_.Error(place_, "has a no-break space; replace it with a plain space");
    }
    if (HasCommentMark(name)) Warn("what follows ; or # is part of the name");
    if (dialect_ != nullptr && (name == "include" || line.folder.starts_with("include"))) {
      Warn("the included files are not read; apply them separately");
    }
    WarnOfSyntaxIn(value);
    Add(line.folder + name, value + line.indented);
  }

  void WarnOfSyntaxIn(const std::string& value) {
    const bool is_quoted = value.starts_with('"') || value.starts_with('\'');
    if (is_quoted) Warn("the quotes are part of the value");
    if (HasCommentMark(value)) {
      Warn("what follows ; or # is part of the value; give a comment its own line");
    } else if (!is_quoted && dialect_ != nullptr &&
               absl::string_view(value).find_first_of(dialect_->syntax) != kNowhere) {
      Warn(absl::StrCat("the value is stored as typed, but ", dialect_->program,
                        " interprets these characters: ", dialect_->syntax));
    }
  }

  void Add(const std::string& key, std::string value) {
    Node node = {Node::Kind::kScalar, place_.line, key, std::move(value)};
    const auto [position, is_new] = positions_.emplace(key, map_.children.size());
    if (!is_new) return Repeat(map_.children[position->second], std::move(node));
    map_.children.push_back(std::move(node));
    const auto [similar, is_distinct] = lines_by_spelling_.emplace(
        absl::StrReplaceAll(absl::AsciiStrToLower(key), {{"_", "-"}, {" ", ""}}), place_.line);
    if (is_distinct) return;
    Warn(absl::StrCat("the name is stored apart from that in line ", similar->second,
                      ", but many programs take both spellings for one name"));
  }

  void Repeat(Node& first, Node next) {
    if (first.line < section_) {
      report_.Error(place_,
                    absl::StrCat("the section and the name repeat those of line ", first.line,
                                 "; give each section its own name, or join them"));
    }
    if (first.kind == Node::Kind::kScalar) {
      Warn(absl::StrCat("the name repeats that in line ", first.line,
                        ", so its values are stored as a list; if only the last one counts, "
                        "remove the others"));
      first = {Node::Kind::kList, first.line, first.key, "", {first}};
    }
    first.children.push_back(std::move(next));
  }

  Location place_;
  const IniDialect* const dialect_;
  Report& report_;
  int section_ = 0;           // of the current line
  bool uses_colons_ = false;  // some line is `name: value`
  Node map_ = {Node::Kind::kMap};
  std::map<std::string, std::size_t> positions_;  // among the children of `map_`
  std::map<std::string, int> lines_by_spelling_;
};

// `before` is the text of the previous setting.
bool IsSettingOf(const IniDialect& dialect, const IniLine& line, absl::string_view before) {
  const absl::string_view name =
      BeforeIniComment(absl::string_view(line.text).substr(0, line.text.find('=')));
  const bool follows_empty = absl::EndsWith(before, "=");
  if (follows_empty && line.is_deeper) return false;
  if (absl::StrContains(line.text, '=')) {
    return dialect.has_colons_in_names || !absl::StrContains(name, ':');
  }
  // A word below `password =` can be its value, which must not become a name.
  return dialect.bare_value && IsOptionWord(name) &&
         !(follows_empty && absl::StrContains(before, "password"));
}

// The dialect that the file suggests, unless a line shows that it is for configparser after all.
const IniDialect* ConfirmedDialect(const std::string& text, const std::string& file,
                                   Report& report) {
  const IniDialect* const dialect = IniDialectOf(text, file);
  if (dialect == nullptr) return nullptr;
  Report ignored;
  const std::vector<IniLine> lines = ReadIniLines(text, file, dialect, ignored);
  if (!ignored.status().ok()) return nullptr;
  absl::string_view before;
  for (const IniLine& line : lines) {
    if (IsSettingOf(*dialect, line, std::exchange(before, line.text))) continue;
    report.Warn({file, line.number},
                absl::StrCat("the line is no setting for ", dialect->program,
                             ", so the file is read as by Python's configparser"));
    return nullptr;
  }
  return dialect;
}

}  // namespace

Node ParseIni(const std::string& text, const std::string& file, Report& report) {
  const IniDialect* const dialect = ConfirmedDialect(text, file, report);
  return IniTree(file, dialect, report).Read(ReadIniLines(text, file, dialect, report));
}

}  // namespace stele::text
