#include "src/features/quota/user_turns.h"

#include <algorithm>
#include <utility>

namespace stele::server {
namespace {

// Protecting a light user costs a flood most of its rate, so one who writes seldom is forgotten.
constexpr absl::Duration kActiveFor = absl::Milliseconds(100);
constexpr absl::Duration kSurveyInterval = absl::Milliseconds(10);
constexpr absl::Duration kLatencyPeriod = absl::Seconds(30);
// A write that arrives during a WAL sync waits for that one and its own.
constexpr double kSlowFactor = 2.5;

}  // namespace

std::vector<UserTurns::Write> UserTurns::Offer(const std::string& user, Write write,
                                               absl::Duration now) {
  const auto [position, is_new] = users_.try_emplace(user);
  User& state = position->second;
  state.offered_at = now;
  state.waiting.push_back(std::move(write));
  if (static_cast<double>(state.running) >= kWindowMin) state.busy_at = now;
  if (is_new || now - surveyed_at_ >= kSurveyInterval) Survey(now);
  return Release(&state, now);
}

std::vector<UserTurns::Write> UserTurns::End(const std::string& user, absl::Duration took,
                                             absl::Duration now) {
  if (now - surveyed_at_ >= kSurveyInterval) Survey(now);
  User& state = users_.at(user);
  --state.running;
  Adapt(took, now);
  return Release(&state, now);
}

std::vector<UserTurns::Write> UserTurns::Release(User* user, absl::Duration now) {
  // Users who all flood get equal parts of what keeps the member busy.
  const bool is_alone = users_.size() == 1;
  const double shared = has_light_user_ ? window_ : kWindowMax;
  const double most =
      std::max(kWindowMin, shared / static_cast<double>(std::max<std::size_t>(busy_users_, 1)));
  std::vector<Write> started;
  while (!user->waiting.empty() && (is_alone || static_cast<double>(user->running) < most)) {
    started.push_back(std::move(user->waiting.front()));
    user->waiting.pop_front();
    ++user->running;
  }
  if (!user->waiting.empty()) user->busy_at = now;
  return started;
}

void UserTurns::Survey(absl::Duration now) {
  surveyed_at_ = now;
  std::erase_if(users_, [now](const auto& each) {
    const User& user = each.second;
    return user.running == 0 && user.waiting.empty() && now - user.offered_at > kActiveFor;
  });
  // A light user may have a burst after a stall, which must not end its protection.
  busy_users_ = static_cast<std::size_t>(std::ranges::count_if(
      users_, [now](const auto& each) { return now - each.second.busy_at < 5 * kSurveyInterval; }));
  has_light_user_ = busy_users_ < users_.size();
}

void UserTurns::Adapt(absl::Duration took, absl::Duration now) {
  if (now - period_began_ > kLatencyPeriod) {
    period_began_ = now;
    fastest_before_ = std::exchange(fastest_, absl::InfiniteDuration());
  }
  fastest_ = std::min(fastest_, took);
  if (!has_light_user_ || busy_users_ == 0) return;
  const bool is_slow = took > kSlowFactor * std::min(fastest_, fastest_before_);
  window_ = std::clamp(window_ + (is_slow ? -0.5 : 0.25), kWindowMin, kWindowMax);
}

}  // namespace stele::server
