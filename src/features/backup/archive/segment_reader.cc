#include "src/features/backup/archive/segment_reader.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/raft/check.h"

namespace stele::archive {
namespace {

// A segment holds about 8 MiB at most.
constexpr std::size_t kFetchesMax = 6;

}  // namespace

absl::StatusOr<SegmentContent> SegmentReader::Read(std::uint64_t index) {
  while (!fetches_.empty() && fetches_.front().segment.last.index < index) fetches_.pop_front();
  if (!fetches_.empty() && fetches_.front().segment.first_index > index) fetches_.clear();
  FetchAhead(fetches_.empty() ? index : fetches_.back().segment.last.index + 1);
  if (fetches_.empty()) {
    return absl::OutOfRangeError(absl::StrCat("the archive lacks entry ", index));
  }
  Fetch fetch = std::move(fetches_.front());
  fetches_.pop_front();
  STELE_CHECK(fetch.segment.first_index <= index && index <= fetch.segment.last.index);
  absl::StatusOr<SegmentContent> content = fetch.content.get();
  if (!absl::IsDataLoss(content.status())) return content;
  for (const Segment& other : catalog_.SegmentsWith(index)) {
    if (other == fetch.segment) continue;
    if (absl::StatusOr<SegmentContent> copy = archive_.Get(other); copy.ok()) return copy;
  }
  return content;
}

void SegmentReader::FetchAhead(std::uint64_t index) {
  while (fetches_.size() < kFetchesMax) {
    const std::vector<Segment> holders = catalog_.SegmentsWith(index);
    if (holders.empty()) return;
    const Segment segment = holders.front();
    fetches_.push_back({segment, std::async(std::launch::async,
                                            [this, segment] { return archive_.Get(segment); })});
    index = segment.last.index + 1;
  }
}

}  // namespace stele::archive
