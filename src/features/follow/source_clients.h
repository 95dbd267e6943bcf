// Finds signs of clients that use the source directly, which keep a promotion from beginning. It
// owns the recent samples of the source's metrics. Any thread may use it.
#pragma once

#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/features/follow/follow_member.h"
#include "src/features/follow/source_metrics.h"

namespace stele::server {

// The source counts as unused when no other client has read or written for so long.
inline constexpr absl::Duration kUnusedAfter = absl::Seconds(10);

class SourceClients {
 public:
  struct Signs {
    std::vector<std::string> lasting;  // open streams, and what cannot be seen
    std::vector<std::string> recent;   // reads and writes, which will be forgotten
    double quota_bytes = 0;            // 0 if unknown
    bool has_streams = false;
    bool is_complete = false;  // the samples cover kUnusedAfter
    // See FollowPlan::unlisted_urls. None if the source does not answer.
    std::optional<std::vector<std::string>> unlisted;
  };

  // Reads the metrics of all members, and puts the signs on the board. Blocks. Streams count only
  // if the last three calls all saw them, because this cluster's own come and go.
  Signs Look(const FollowMember& member);

 private:
  struct Sample {
    absl::Duration time;
    double watch_streams = 0;
    double renewal_streams = 0;
    std::map<std::size_t, ForeignCalls> calls;  // by endpoint
  };

  Sample TakeSample(const FollowMember& member, Signs* signs);
  void Judge(Signs* signs) const;

  std::mutex mutex_;
  std::deque<Sample> samples_;        // guarded by mutex_
  std::set<std::uint64_t> answered_;  // the same; members that have ever answered at an endpoint
};

}  // namespace stele::server
