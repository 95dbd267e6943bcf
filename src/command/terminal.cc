#include "src/command/terminal.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::cli {
namespace {

std::atomic<bool> colours_are_disabled = false;

std::string_view Variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets it
  return value == nullptr ? "" : value;
}

bool WantsColours() {
  return !colours_are_disabled && Variable("NO_COLOR").empty() && Variable("TERM") != "dumb";
}

void WriteAndFlush(std::FILE* stream, std::string_view bytes) {
  std::fwrite(bytes.data(), 1, bytes.size(), stream);
  std::fflush(stream);
}

}  // namespace

std::string PrintableLines(std::string_view text) {
  std::string shown;
  for (std::size_t gap = 0; (gap = text.find_first_of("\n\t")) != std::string_view::npos;) {
    shown.append(text::Printable(text.substr(0, gap))).push_back(text[gap]);
    text.remove_prefix(gap + 1);
  }
  return shown + text::Printable(text);
}

std::string Coloured(std::string_view text, LineColour colour_of) {
  std::string shown;
  while (!text.empty()) {
    const std::string line(text.substr(0, text.find('\n')));
    const Colour colour = colour_of(line);
    shown += colour == Colour::kNone
                 ? line
                 : absl::StrCat("\x1b[", static_cast<int>(colour), "m", line, "\x1b[0m");
    if (line.size() < text.size()) shown += '\n';
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return shown;
}

void WriteText(std::FILE* stream, std::string_view text, LineColour colour_of) {
  if (::isatty(fileno(stream)) == 0) return WriteAndFlush(stream, text);
  const std::string safe = PrintableLines(text);
  WriteAndFlush(stream, colour_of != nullptr && WantsColours() ? Coloured(safe, colour_of) : safe);
}

void WriteRaw(std::string_view bytes) { WriteAndFlush(stdout, bytes); }

bool IsPersonLooking(bool shows_secrets) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
  const bool is_pipeline = std::getenv("CI") != nullptr;
  return shows_secrets ||
         (::isatty(STDOUT_FILENO) != 0 && ::isatty(STDERR_FILENO) != 0 && !is_pipeline);
}

void DisableColours() { colours_are_disabled = true; }

}  // namespace stele::cli
