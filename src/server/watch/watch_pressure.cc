#include "src/server/watch/watch_pressure.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace stele::server {
namespace {

constexpr double kFastBytesPerSecond = 1 << 20;
// Socket buffers take data for a moment even if the client reads nothing.
constexpr int kFastMeasurements = 3;
constexpr absl::Duration kHarmlessLag = absl::Milliseconds(250);
// A stream that is further behind reads old history, or is too slow to be helped.
constexpr absl::Duration kHopelessLag = absl::Seconds(3);
constexpr absl::Duration kWriteDelayMax = absl::Milliseconds(500);

// The lag that more than half of the reading clients have, and at least two.
absl::Duration CommonLag(std::span<const StreamLag> streams) {
  absl::flat_hash_map<std::string_view, absl::Duration> by_client;
  for (const StreamLag& stream : streams) {
    if (stream.lag > kHopelessLag) continue;
    absl::Duration& lag = by_client[stream.client];
    lag = std::max(lag, stream.lag);
  }
  if (by_client.size() < 2) return absl::ZeroDuration();
  std::vector<absl::Duration> lags;
  lags.reserve(by_client.size());
  for (const auto& [client, lag] : by_client) lags.push_back(lag);
  std::sort(lags.begin(), lags.end(), std::greater<>());
  return lags[lags.size() / 2];
}

}  // namespace

void ReadRate::Measure(std::uint64_t queued_bytes, absl::Duration elapsed) {
  const std::uint64_t read = unread_bytes_ - std::min(unread_bytes_, queued_bytes);
  unread_bytes_ = queued_bytes;
  const double rate = static_cast<double>(read) / absl::ToDoubleSeconds(elapsed);
  fast_measurements_ =
      rate < kFastBytesPerSecond ? 0 : std::min(fast_measurements_ + 1, kFastMeasurements);
  idle_for_ = read == 0 ? idle_for_ + elapsed : absl::ZeroDuration();
  bytes_per_second_ = is_idle() ? 0 : bytes_per_second_ + (rate - bytes_per_second_) / 8;
}

absl::Duration ReadRate::Backlog() const {
  if (unread_bytes_ == 0) return absl::ZeroDuration();
  if (fast_measurements_ < kFastMeasurements) return absl::InfiniteDuration();
  return absl::Seconds(static_cast<double>(unread_bytes_) / bytes_per_second_);
}

void RevisionAges::Note(std::int64_t current_revision, absl::Time now) {
  if (forgotten_ < 0) forgotten_ = current_revision;
  marks_.push_back({current_revision, now});
  for (; now - marks_.front().at > kHopelessLag; marks_.pop_front()) {
    forgotten_ = marks_.front().revision;
  }
}

absl::Duration RevisionAges::Of(std::int64_t revision, absl::Time now) const {
  if (revision <= forgotten_) return absl::InfiniteDuration();
  const auto mark = std::ranges::lower_bound(marks_, revision, {}, &Mark::revision);
  return mark == marks_.end() ? absl::ZeroDuration() : now - mark->at;
}

absl::Duration WriteDelay(absl::Duration hub_lag, std::span<const StreamLag> streams) {
  const absl::Duration excess = std::max(hub_lag, CommonLag(streams)) - kHarmlessLag;
  return std::clamp(2 * excess, absl::ZeroDuration(), kWriteDelayMax);
}

}  // namespace stele::server
