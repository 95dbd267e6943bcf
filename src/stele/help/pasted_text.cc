#include "src/stele/help/pasted_text.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string_view>
#include <system_error>

#include "src/base/text/printable.h"
#include "src/command/go_text.h"

namespace stele::cli {
namespace {

// Without the name in `--name=value`.
std::string ValueOfWord(const std::string& word) {
  const std::size_t end = word.find_first_not_of("-abcdefghijklmnopqrstuvwxyz");
  const bool is_flag = word.starts_with('-') && end != std::string::npos && word[end] == '=';
  return is_flag ? word.substr(end + 1) : word;
}

bool IsPasted(std::string_view value, bool is_file_missing) {
  const std::size_t scheme = value.find("://");
  const bool has_password = scheme != std::string::npos && value.contains('@') &&
                            value.find(':', scheme + 1) < value.rfind('@');
  return has_password || value.contains('\n') || value.contains(": ") || value.contains("\":") ||
         (is_file_missing && value.contains('='));
}

// `forms` are the ways in which an error may write one word. It may also cut the word short, so the
// start is enough to find it.
void HideRepeats(const std::vector<std::string>& forms, std::string* message) {
  constexpr std::size_t kStartBytes = 12;
  constexpr std::string_view kMark = "(an argument that only a terminal shows)";
  for (std::size_t at = 0; at < message->size(); ++at) {
    const std::string_view rest = std::string_view(*message).substr(at);
    std::size_t length = 0;
    for (const std::string& form : forms) {
      const auto end = std::ranges::mismatch(form, rest).in1;
      length = std::max(length, static_cast<std::size_t>(end - form.begin()));
    }
    if (length < std::min(kStartBytes, forms[0].size())) continue;
    message->replace(at, length, kMark);
    at += kMark.size() - 1;
  }
}

}  // namespace

std::string WithoutPastedText(std::string message, const std::vector<std::string>& words) {
  const bool is_file_missing = message.contains(std::generic_category().message(ENOENT));
  for (const std::string& word : words) {
    const std::string whole = ValueOfWord(word);
    // The second is the template in TEMPLATE:FILE.
    for (const std::string& value : {whole, whole.substr(0, whole.rfind(':'))}) {
      if (value.size() < 4 || !IsPasted(value, is_file_missing)) continue;
      const std::string quoted = Quote(value);
      HideRepeats({value, text::Printable(value), quoted.substr(1, quoted.size() - 2)}, &message);
    }
  }
  return message;
}

}  // namespace stele::cli
