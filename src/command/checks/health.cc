#include "src/command/checks/health.h"

#include <algorithm>

namespace stele {
namespace {

constexpr absl::Duration kPortInterval = absl::Seconds(2);
constexpr int64_t kPortRetries = 2;
constexpr absl::Duration kFirstCheckPause = absl::Milliseconds(100);
constexpr absl::Duration kMaxStartInterval = absl::Seconds(2);

}  // namespace

Health::Health(const HealthRules& rules, Uptime started_at, bool has_data)
    : is_explicit_(rules.is_explicit),
      is_spared_(has_data),
      interval_(is_explicit_ ? rules.interval : kPortInterval),
      retries_(is_explicit_ ? rules.retries : kPortRetries),
      start_interval_(kFirstCheckPause),
      start_deadline_(started_at + (is_explicit_ ? rules.start_period + retries_ * interval_
                                                 : rules.ready_timeout)),
      check_at_(started_at),
      ready_since_(started_at) {
  if (has_data) start_deadline_ = std::max(start_deadline_, started_at + rules.ready_timeout);
  if (!rules.has_check) {
    check_at_ = kNever;
    verdict_ = Verdict::kReady;
  }
}

void Health::EndCheck(const absl::Status& result, Uptime now) {
  check_at_ = now + interval_;
  if (result.ok()) {
    if (verdict_ != Verdict::kReady) ready_since_ = now;
    verdict_ = Verdict::kReady;
    failed_checks_ = 0;
    is_spared_ = false;
    message_.clear();
    return;
  }
  const bool is_starting = verdict_ == Verdict::kUnknown || verdict_ == Verdict::kStarting;
  if (is_starting) {
    check_at_ = now + std::min(start_interval_, interval_);
    start_interval_ = std::min(2 * start_interval_, kMaxStartInterval);
  }
  // An engine that does not answer says nothing about the container.
  if (absl::IsUnavailable(result)) return;
  if (is_starting) verdict_ = Verdict::kStarting;
  if (is_starting ? now >= start_deadline_ : ++failed_checks_ >= retries_) {
    verdict_ = is_explicit_ && !is_spared_ ? Verdict::kFailing : Verdict::kClosed;
  }
  if (verdict_ != Verdict::kReady) message_ = std::string(result.message());
}

}  // namespace stele
