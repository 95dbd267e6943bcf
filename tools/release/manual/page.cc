#include "tools/release/manual/page.h"

#include "absl/strings/ascii.h"
#include "fmt/format.h"
#include "src/base/version.h"

namespace stele::manual {
namespace {

// What troff takes for typography where a program's text means the character; empty: nothing.
std::string_view EscapeOf(char c) {
  switch (c) {
    case '\\':
      return "\\e";
    case '-':
      return "\\-";
    case '\'':
      return "\\(aq";
    case '`':
      return "\\(ga";
    case '^':
      return "\\(ha";
    case '~':
      return "\\(ti";
    case '"':
      return "\\(dq";
    default:
      return {};
  }
}

}  // namespace

std::string Escaped(std::string_view text) {
  std::string escaped;
  char before = '\n';
  for (const char c : text) {
    if (before == '\n' && c == '.') escaped += "\\&";  // no request
    const std::string_view escape = EscapeOf(c);
    if (escape.empty()) {
      escaped += c;
    } else {
      escaped += escape;
    }
    before = c;
  }
  return escaped;
}

// Without hyphenation and justified lines, which tear flags apart.
Page::Page(std::string_view program, int section, std::string_view what) {
  text_ = fmt::format(".TH {} {} \"\" \"Stele {}\" Stele\n.nh\n.ad l\n",
                      absl::AsciiStrToUpper(Escaped(program)), section, ReleaseVersion());
  Section("NAME");
  text_ += fmt::format("{} \\- {}\n", Escaped(program), Escaped(what));
}

void Page::Section(std::string_view title) { text_ += fmt::format(".SH \"{}\"\n", Escaped(title)); }

void Page::Subsection(std::string_view title) {
  text_ += fmt::format(".SS \"{}\"\n", Escaped(title));
}

void Page::Paragraph(std::string_view text) { text_ += fmt::format(".PP\n{}\n", Escaped(text)); }

void Page::Item(std::string_view word, std::string_view rest, std::string_view meaning) {
  text_ += fmt::format(".TP\n\\fB{}\\fR{}\n{}\n", Escaped(word), Escaped(rest), Escaped(meaning));
}

void Page::Lines(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  text_ += fmt::format(".PP\n.RS 4\n.nf\n{}\n.fi\n.RE\n", Escaped(text));
}

}  // namespace stele::manual
