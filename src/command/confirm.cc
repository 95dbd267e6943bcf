#include "src/command/confirm.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>

#include "absl/strings/ascii.h"

namespace stele::cli {

bool HasTerminal() { return ::isatty(STDIN_FILENO) != 0; }

bool IsAnsweredWithYes(const std::string& question) {
  std::clearerr(stdin);  // `apply -f -` has read up to an end of file
  std::cerr << question << " [y/N] " << std::flush;
  std::string line;
  std::getline(std::cin, line);
  const std::string answer = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line));
  return answer == "y" || answer == "yes";
}

}  // namespace stele::cli
