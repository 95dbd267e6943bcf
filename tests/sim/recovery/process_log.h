// Collects what each simulated process logs, because the operator acts on it.
#pragma once

#include <functional>
#include <string_view>

namespace stele::sim {

using LogReader = std::function<void(std::string_view line)>;

// Replaces the program's logger. Lines below the level `warn` are left out unless `verbose`.
void CaptureLogs(bool verbose);

// While it lives, `reader` gets the lines that this thread logs.
class LogScope {
 public:
  explicit LogScope(const LogReader* reader);
  ~LogScope();
  LogScope(const LogScope&) = delete;
  LogScope& operator=(const LogScope&) = delete;

 private:
  const LogReader* const outer_;
};

}  // namespace stele::sim
