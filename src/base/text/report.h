// Collects the errors and warnings about a file and the files that it names.
#pragma once

#include <set>
#include <string>
#include <tuple>

#include "absl/status/status.h"
#include "src/base/text/strings.h"

namespace stele::text {

struct Location {
  std::string file;
  int line = 0;  // 0: the file as a whole
};

// Messages come out in the order of files and lines, without repetitions, and cut to a number that
// a person can read.
class Report {
 public:
  void Error(const Location& where, const std::string& message);
  void Warn(const Location& where, const std::string& message);

  // OK if there is no error.
  absl::Status status() const;
  Strings warnings() const { return Lines(warnings_); }

 private:
  struct Messages {
    std::set<std::tuple<std::string, int, std::string>> kept;
    size_t dropped = 0;  // to bound the memory
  };

  static void Add(const Location& where, const std::string& message, Messages& messages);
  static Strings Lines(const Messages& messages);

  Messages errors_;
  Messages warnings_;
};

}  // namespace stele::text
