#include "src/base/text/printable.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/base/text/utf8.h"

namespace stele::text {
namespace {

bool IsControl(char32_t c) { return c < 0x20 || (c >= 0x7f && c < 0xa0); }

// Characters that reorder text, end a line or have no width. The two joiners are not among them,
// because scripts and emoji need them.
bool HidesText(char32_t c) {
  const auto within = [c](char32_t first, char32_t last) { return c >= first && c <= last; };
  return c == 0x61c || c == 0x200b || c == 0xfeff || within(0x200e, 0x200f) ||
         within(0x2028, 0x202e) || within(0x2060, 0x206f) || within(0xe0000, 0xe007f);
}

}  // namespace

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    const cli::Rune rune = cli::DecodeRune(text);
    if (!rune.valid) return false;
    text.remove_prefix(rune.length);
  }
  return true;
}

std::string Printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const cli::Rune rune = cli::DecodeRune(text);
    const std::string_view bytes = text.substr(0, rune.length);
    if (!rune.valid || IsControl(rune.code_point) || HidesText(rune.code_point)) {
      for (const char byte : bytes) absl::StrAppendFormat(&shown, "\\x%02x", byte & 0xff);
    } else {
      shown.append(bytes);
    }
    text.remove_prefix(rune.length);
  }
  return shown;
}

std::string Quoted(std::string_view text) {
  constexpr std::size_t kShown = 100;
  return absl::StrCat("\"", Printable(text.substr(0, kShown)), text.size() > kShown ? "..." : "",
                      "\"");
}

}  // namespace stele::text
