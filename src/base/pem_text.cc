#include "src/base/pem_text.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::server {
namespace {

struct PemBlock {
  std::string begin_line;  // empty outside of a block
  std::string headers;     // as in an encrypted key
  std::string base64;

  void AddLine(absl::string_view line) {
    if (absl::StrContains(line, ':')) {
      absl::StrAppend(&headers, line, "\n");
      return;
    }
    for (const char c : line) {
      if (c != ' ' && c != '\t') base64.push_back(c);
    }
  }

  // Without the END line.
  std::string Text() const {
    constexpr std::size_t kLineLength = 64;
    if (begin_line.empty()) return "";
    std::string text = absl::StrCat(begin_line, "\n", headers, headers.empty() ? "" : "\n");
    for (std::size_t at = 0; at < base64.size(); at += kLineLength) {
      absl::StrAppend(&text, base64.substr(at, kLineLength), "\n");
    }
    return text;
  }
};

}  // namespace

std::string CanonicalPem(const std::string& text) {
  std::string result;
  PemBlock block;
  for (absl::string_view line : absl::StrSplit(text, absl::ByAnyChar("\r\n"))) {
    // Files that were concatenated may each have a byte order mark.
    line = absl::StripAsciiWhitespace(absl::StripPrefix(line, "\xef\xbb\xbf"));
    if (absl::StartsWith(line, "-----BEGIN ")) {
      result += block.Text();  // a block without an end stays, so that the parser reports it
      block = {std::string(line), "", ""};
    } else if (!block.begin_line.empty() && absl::StartsWith(line, "-----END ")) {
      absl::StrAppend(&result, block.Text(), line, "\n");
      block = {};
    } else if (!block.begin_line.empty()) {
      block.AddLine(line);
    }
  }
  return result + block.Text();
}

}  // namespace stele::server
