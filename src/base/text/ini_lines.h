// The settings of an INI file, each with its section and its continued lines. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/base/text/ini_dialect.h"
#include "src/base/text/report.h"

namespace stele::text {

struct IniLine {
  int number = 0;
  int section = 0;       // the number of the line that began it
  std::string folder;    // "section/", or empty before the first section
  std::string text;      // not empty; includes the lines that a backslash joins to it
  std::string indented;  // the indented lines that continue it, each after a line feed
  // It is indented further than the setting before it, which configparser would continue with it.
  bool is_deeper = false;
};

// Without a dialect, indentation continues a line, as in Python's configparser, and the lines that
// other programs would join or separate get a warning. Stops at the first error.
std::vector<IniLine> ReadIniLines(const std::string& text, const std::string& file,
                                  const IniDialect* dialect, Report& report);

// Whether the text could be an option without a value: one word, such as `skip-name-resolve`.
bool IsOptionWord(absl::string_view text);

// The text before the first ; or #, without blanks at its ends.
absl::string_view BeforeIniComment(absl::string_view text);

}  // namespace stele::text
