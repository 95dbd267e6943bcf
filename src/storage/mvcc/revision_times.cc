#include "src/storage/mvcc/revision_times.h"

#include <algorithm>
#include <optional>
#include <string>

#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {
namespace {

// Revision 1 is the empty store, and has no record.
constexpr std::int64_t kFirstChangeRevision = 2;

class RevisionTimes {
 public:
  explicit RevisionTimes(const EngineSnapshot& snapshot) : snapshot_(snapshot) {}

  // 0 if unknown.
  std::int64_t Of(std::int64_t revision) {
    std::string engine_key;
    EncodeRevisionKey(Revision{revision, 0}, &engine_key);
    const absl::StatusOr<std::optional<std::string>> record =
        snapshot_.Get(Family::kRev, engine_key);
    status_.Update(record.status());
    if (!record.ok() || !*record) return 0;
    ChangeRecord change;
    if (!DecodeChange(**record, Revision{revision, 0}, &change)) {
      status_.Update(DamagedRecord("change"));
    }
    return change.stamp.time_ms;
  }

  // The first revision in [first, end) that is later than `time_ms`, or `end`.
  std::int64_t FirstAfter(std::int64_t first, std::int64_t end, std::int64_t time_ms,
                          bool unknown_is_later) {
    while (first < end) {
      const std::int64_t middle = first + (end - first) / 2;
      const std::int64_t time = Of(middle);
      if (time == 0 ? unknown_is_later : time > time_ms) {
        end = middle;
      } else {
        first = middle + 1;
      }
    }
    return first;
  }

  const absl::Status& status() const { return status_; }

 private:
  const EngineSnapshot& snapshot_;
  absl::Status status_;
};

}  // namespace

absl::Status FindRevisionAt(const EngineSnapshot& snapshot, std::int64_t current_revision,
                            std::int64_t compact_revision, std::int64_t time_ms,
                            stelepb::RevisionAtResponse* response) {
  using Response = stelepb::RevisionAtResponse;
  RevisionTimes times(snapshot);
  const auto respond = [&](Response::Outcome outcome, std::int64_t revision) {
    response->set_outcome(outcome);
    response->set_revision(revision);
    response->set_time_ms(times.Of(revision));
    return times.status();
  };
  const std::int64_t first = std::max(compact_revision, kFirstChangeRevision);
  const std::int64_t end = current_revision + 1;
  // Unknown times are mostly those of the oldest revisions, but may occur anywhere. If one of them
  // misleads the search in one direction, the other direction may still find the boundary.
  std::int64_t known_later = 0;
  for (const bool unknown_is_later : {false, true}) {
    const std::int64_t later = times.FirstAfter(first, end, time_ms, unknown_is_later);
    if (later < end && times.Of(later) == 0) continue;
    if (later == first && compact_revision >= kFirstChangeRevision) {
      return respond(Response::COMPACTED, first);
    }
    if (later == first || times.Of(later - 1) != 0) return respond(Response::FOUND, later - 1);
    if (later < end) known_later = later;
  }
  return respond(Response::UNKNOWN, known_later);
}

}  // namespace stele::storage
