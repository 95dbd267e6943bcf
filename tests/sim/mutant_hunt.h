// Plants every bug, one after the other, and counts how long it takes until a check notices.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace stele::sim {

struct HuntTotals {
  std::size_t hunted = 0;
  std::size_t found = 0;
  std::size_t scripted = 0;  // left to the tests that the table names
  double slowest = 0;        // seconds of processor
  double all = 0;
};

// A limit in seeds gives the same result on a slow or busy machine.
inline constexpr std::uint64_t kMutantSeedsMax = 150;

// Prints a table, a line for each bug. Each gets `budget_seconds` of processor time if that is
// given, and kMutantSeedsMax seeds otherwise.
HuntTotals HuntMutants(std::optional<double> budget_seconds, int threads);

}  // namespace stele::sim
