// Reads the events that one watcher receives of a revision that is too large to hold as objects, a
// slice at a time, and packs their wire forms into chunks.
//
// It holds no view between slices, so a client that stops reading does not pin the store's files.
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/server/rpc/answer_memory.h"
#include "src/server/rpc/call.h"
#include "src/server/watch/key_range_map.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// Watchers with equal selections receive the same bytes.
struct EventSelection {
  std::int64_t revision = 0;
  KeyRange range;
  bool prev_kv = false;
  bool no_put = false;
  bool no_delete = false;

  friend bool operator==(const EventSelection&, const EventSelection&) = default;
};

class LargeRevision {
 public:
  // Consecutive elements of WatchResponse.events.
  struct Chunk {
    Call::Bytes wire;
    std::size_t events = 0;
  };

  // A chunk has at most `chunk_bytes`, or one event. `memory` counts the chunks; it may be null.
  LargeRevision(EventSelection selection, std::size_t chunk_bytes, AnswerMemory* memory);

  // Appends the chunks of about `slice_bytes` of history.
  // REQUIRES: !done(); the view contains the revision
  absl::Status ReadSlice(const storage::ReadView& view, std::size_t slice_bytes);

  const EventSelection& selection() const { return selection_; }
  bool done() const { return !next_sub_; }
  // Of all chunks so far, including those that the caller has removed.
  std::size_t bytes() const { return bytes_; }
  std::deque<Chunk>& chunks() { return chunks_; }

 private:
  void AddChunk(std::string wire, std::size_t events);

  const EventSelection selection_;
  const std::size_t chunk_bytes_;
  AnswerMemory* const memory_;
  std::optional<std::uint32_t> next_sub_ = 0;
  std::deque<Chunk> chunks_;
  std::size_t bytes_ = 0;
};

}  // namespace stele::server
