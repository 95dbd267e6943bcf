// How many bytes a busy connection may read before the others on its loop have their turn. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace stele::server {

struct ReadTurnCost {
  std::size_t bytes = 0;
  std::int64_t took_ns = 0;
  std::optional<std::size_t> pieces;  // frames and messages, if the protocol counts them
};

// A turn should be short, but has room for about ten requests of any size. Reading a large request
// in many turns would not shorten the work at its end, and costs a pass of the loop for each.
inline std::size_t NextReadTurn(const ReadTurnCost& last, std::size_t bytes_max) {
  constexpr std::int64_t kTurnNs = 50'000;
  constexpr std::size_t kBytesMin = 1024;
  constexpr std::size_t kPiecesMin = 30;  // a unary call has two frames and a message
  const std::size_t pieces = last.pieces.value_or(SIZE_MAX);
  if (last.took_ns > kTurnNs && pieces > kPiecesMin) return std::max(last.bytes / 2, kBytesMin);
  const bool has_room = last.took_ns < kTurnNs / 2 || pieces < kPiecesMin / 2;
  return has_room ? std::min(last.bytes * 2, bytes_max) : last.bytes;
}

}  // namespace stele::server
