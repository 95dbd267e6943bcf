#include "src/server/member/full_budgets.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace stele::server {

std::vector<std::string> FullBudgets(const ResourceUse& use, const ResourceLimits& limits) {
  std::vector<std::string> full;
  // The connection that asks is one of them.
  if (use.connections > limits.connections) {
    full.push_back(absl::StrCat("connections: ", use.connections, " are open, and ",
                                limits.connections_cause, " allows ", limits.connections));
  }
  const auto check_count = [&full](const char* what, std::size_t used, std::size_t limit) {
    if (used >= limit) full.push_back(absl::StrCat(what, ": ", used, " of ", limit));
  };
  const auto check_bytes = [&full](const char* what, std::size_t used, std::size_t from,
                                   std::size_t limit) {
    if (used < from) return;
    full.push_back(absl::StrCat(what, ": ", used >> 20U, " of ", limit >> 20U, " MiB"));
  };
  // During a flood, closing connections keeps the use between three quarters and the limit.
  check_bytes("memory for unread responses and incomplete requests", use.memory_bytes,
              limits.memory_bytes / 4 * 3, limits.memory_bytes);
  // The next watch is refused when it does not fit.
  const std::size_t one_watch = std::min<std::size_t>(1024, limits.scarce_watch_bytes / 4);
  check_bytes("memory for watches", use.watch_bytes, limits.scarce_watch_bytes - one_watch,
              limits.watch_bytes);
  check_count("open calls", use.open_calls, limits.open_calls);
  check_count("waiting writes", use.pending_writes, limits.pending_writes);
  if (use.leases >= limits.scarce_leases) {
    full.push_back(absl::StrCat("leases: ", use.leases, " of ", limits.leases));
  }
  return full;
}

}  // namespace stele::server
