// What reaches a terminal: escaped text, and colours.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace stele::cli {

enum class Colour : std::uint8_t { kNone = 0, kBold = 1, kRed = 31, kGreen, kYellow, kCyan = 36 };

// Chooses the colour of a line, which comes without its line feed.
using LineColour = Colour (*)(std::string_view line);

// As text::Printable, but line feeds and tabs stay. Pure.
std::string PrintableLines(std::string_view text);

// Gives each line its colour. Pure.
std::string Coloured(std::string_view text, LineColour colour_of);

// Writes and flushes. A file or a pipe gets the text unchanged. A terminal gets it escaped, so that
// no stored byte can act on it, and in colour unless NO_COLOR is set or TERM is `dumb`.
void WriteText(std::FILE* stream, std::string_view text, LineColour colour_of = nullptr);

// Writes to the standard output unchanged, also on a terminal.
void WriteRaw(std::string_view bytes);

// Whether values may be printed: the user has given --show-secrets, or both outputs are a terminal
// and $CI is not set. Any other output may be a log, and no name or shape tells a secret for sure.
bool IsPersonLooking(bool shows_secrets);

// For the program under the names of etcd's tools, which have no colours.
void DisableColours();

}  // namespace stele::cli
