// The one way in which Stele's own commands show users' text.
#pragma once

#include <string>
#include <string_view>

namespace stele::text {

bool IsUtf8(std::string_view text);

// `text` on one line that is safe for terminals and logs: control characters, characters that
// reorder or hide text, and bytes that are not UTF-8 become `\xNN`.
std::string Printable(std::string_view text);

// Printable, in quotes, and cut to a length that suits an error message.
std::string Quoted(std::string_view text);

}  // namespace stele::text
