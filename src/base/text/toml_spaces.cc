#include "src/base/text/toml_spaces.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "src/base/text/utf8.h"

namespace stele::text {
namespace {

class TomlSpaceRewriter {
 public:
  TomlSpaceRewriter(const std::string& text, const std::string& file, Report& report)
      : rest_(text), place_{file, 1}, report_(report) {}

  std::string Rewrite() {
    while (!rest_.empty()) {
      if (rest_[0] == '#') {
        Copy(rest_.find('\n'));
      } else if (rest_[0] == '"' || rest_[0] == '\'') {
        CopyString();
      } else {
        CopySyntax();
      }
    }
    return std::move(result_);
  }

 private:
  bool IsAtNonAscii() const { return !rest_.empty() && static_cast<uint8_t>(rest_[0]) >= 0x80; }

  void Copy(std::size_t size) {
    const std::string_view part = rest_.substr(0, size);
    place_.line += static_cast<int>(std::ranges::count(part, '\n'));
    result_ += part;
    rest_.remove_prefix(part.size());
  }

  char32_t TakeCharacter() {
    const cli::Rune rune = cli::DecodeRune(rest_);
    rest_.remove_prefix(rune.length);
    return rune.code_point;
  }

  void CopySyntax() {
    if (!IsAtNonAscii()) return Copy(1);
    TakeCharacter();
    if (report_.status().ok()) {
      report_.Error(place_,
                    "invalid TOML: a character is not ASCII; write `name = value` with plain "
                    "spaces, and text in straight quotes");
    }
    result_ += ' ';
  }

  void CopyString() {
    const char quote = rest_[0];
    const bool is_long = rest_.starts_with(std::string(3, quote));
    const std::string delimiter(is_long ? 3 : 1, quote);
    Copy(delimiter.size());
    while (!rest_.empty() && !rest_.starts_with(delimiter)) {
      if (!is_long && rest_[0] == '\n') return;
      const bool is_escape = quote == '"' && rest_[0] == '\\';
      Copy(1);
      if (is_escape) CopyEscaped();
    }
    // A long string may end with quotes of its own.
    Copy(is_long ? rest_.find_first_not_of(quote) : 1);
  }

  void CopyEscaped() {
    while (!rest_.empty() && (rest_[0] == ' ' || rest_[0] == '\t' || IsAtNonAscii())) CopySyntax();
    if (!rest_.starts_with('\n') && !rest_.starts_with('\r')) return Copy(1);
    Copy(rest_.find_first_not_of(" \t\r\n"));
    if (IsAtNonAscii()) result_ += fmt::format("\\U{:08x}", static_cast<uint32_t>(TakeCharacter()));
  }

  std::string_view rest_;
  Location place_;
  Report& report_;
  std::string result_;
};

}  // namespace

std::string WithPlainTomlSpaces(const std::string& text, const std::string& file, Report& report) {
  return TomlSpaceRewriter(text, file, report).Rewrite();
}

}  // namespace stele::text
