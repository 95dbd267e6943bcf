// How many loops serve clients, and which one gets a new connection. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>

namespace stele::server {

// Raft, apply, the watches and RocksDB need the other half of the cores.
inline int LoopsForCores(int cores) { return std::clamp(cores / 2, 1, 8); }

struct LoopLoad {
  double busy = 0;  // the share of a core that it has used lately
  std::size_t connections = 0;
  std::size_t unmeasured = 0;  // of those, the ones that came after `busy` was measured
};

// The loop that will probably be least busy. A new connection is expected to cost as much as the
// average one, so a burst of them is spread although no measurement lies in between.
inline std::size_t ChooseLoop(std::span<const LoopLoad> loops) {
  constexpr double kIdleConnection = 1e-4;  // of a core; any of them may get busy
  double busy = 0;
  std::size_t measured = 0;
  for (const LoopLoad& loop : loops) {
    busy += loop.busy;
    measured += loop.connections - std::min(loop.connections, loop.unmeasured);
  }
  const double average = busy / static_cast<double>(std::max<std::size_t>(measured, 1));
  const auto expected = [average](const LoopLoad& loop) {
    return loop.busy + average * static_cast<double>(loop.unmeasured) +
           kIdleConnection * static_cast<double>(loop.connections);
  };
  return static_cast<std::size_t>(std::ranges::min_element(loops, {}, expected) - loops.begin());
}

}  // namespace stele::server
