// Reads an archive's log in order. It fetches ahead, because a quiet cluster has many small
// segments and each request to a bucket takes tens of milliseconds.
#pragma once

#include <cstdint>
#include <deque>
#include <future>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"

namespace stele::archive {

class SegmentReader {
 public:
  // Both outlive the reader.
  SegmentReader(const Archive* archive, const Catalog* catalog)
      : archive_(*archive), catalog_(*catalog) {}

  // A segment that holds the entry. OutOfRange if the catalog has none.
  absl::StatusOr<SegmentContent> Read(std::uint64_t index);

 private:
  struct Fetch {
    Segment segment;
    std::future<absl::StatusOr<SegmentContent>> content;
  };

  void FetchAhead(std::uint64_t index);

  const Archive& archive_;
  const Catalog& catalog_;
  std::deque<Fetch> fetches_;
};

}  // namespace stele::archive
