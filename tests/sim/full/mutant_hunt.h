// Looks for a planted bug, seed after seed, until it is found or its budget is spent.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/full/full_mutants.h"

namespace stele::sim {

struct Hunt {
  std::uint64_t seeds = 0;
  double processor_seconds = 0;
  std::string violation;  // empty: not found
};

// Runs seeds from 1 on until a violation, or up to kFullMutantSeedsMax.
Hunt HuntMutant(const FullMutant& mutant);

// A limit in seeds gives the same result on a slow or busy machine.
inline constexpr std::uint64_t kFullMutantSeedsMax = 40;

}  // namespace stele::sim
