#include "src/command/password_prompt.h"

#include <termios.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <iostream>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/command/exit_status.h"

namespace stele::cli {

namespace {

// Whether a stream has read ahead, as std::cin has after the text of a transaction.
struct ReadAhead : std::streambuf {
  static bool In(const std::streambuf& buffer) {
    return (buffer.*&ReadAhead::gptr)() != (buffer.*&ReadAhead::egptr)();
  }
};

// Reads no further, because the rest may be the input of a supervised program.
std::string ReadLine() {
  std::string line;
  if (ReadAhead::In(*std::cin.rdbuf()) && std::getline(std::cin, line)) return line;
  for (char byte = 0; TEMP_FAILURE_RETRY(read(STDIN_FILENO, &byte, 1)) == 1 && byte != '\n';) {
    line += byte;
  }
  return line;
}

termios usual_terminal = {};

// A program that is interrupted must not leave a terminal behind that shows nothing.
void RestoreAndEnd(int signal_number) {
  tcsetattr(STDIN_FILENO, TCSANOW, &usual_terminal);
  std::signal(signal_number, SIG_DFL);
  std::raise(signal_number);
}

}  // namespace

std::string ReadPassword() { return std::string(absl::StripAsciiWhitespace(ReadLine())); }

absl::StatusOr<std::string> AskPassword(const std::string& prompt) {
  std::fputs(prompt.c_str(), stderr);
  std::fflush(stderr);
  if (tcgetattr(STDIN_FILENO, &usual_terminal) != 0) return ReadLine();  // no terminal
  termios silent = usual_terminal;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  for (const int signal_number : {SIGINT, SIGTERM}) std::signal(signal_number, RestoreAndEnd);
  if (tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent) != 0) {
    return Failure(kExitInterrupted, "cannot turn off the terminal's echo for the password");
  }
  const absl::Cleanup restore = [] {
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual_terminal);
    for (const int signal_number : {SIGINT, SIGTERM}) std::signal(signal_number, SIG_DFL);
    std::fputs("\n", stderr);
  };
  return ReadLine();
}

absl::StatusOr<std::string> AskNewPassword(const std::string& user) {
  auto first = AskPassword(absl::StrCat("Password of ", user, ": "));
  if (!first.ok()) return first;
  if (first->empty()) return Failure(kExitBadArguments, "empty password");
  if (isatty(STDIN_FILENO) == 0) return first;
  auto again = AskPassword(absl::StrCat("Type password of ", user, " again for confirmation: "));
  if (!again.ok()) return again;
  if (*first != *again) return Failure(kExitBadArguments, "given passwords are different");
  return first;
}

}  // namespace stele::cli
