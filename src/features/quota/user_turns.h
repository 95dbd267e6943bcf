// Lets users take turns with their writes. A user's flood then waits in front of the Raft log,
// where the others can pass it, and not inside. It has no clock and no lock.
//
// Each user may have a window of writes in progress. It applies only while another user writes
// without filling theirs, and it follows the latency: it shrinks while writes take much longer than
// on an idle member, and grows otherwise, so that distant members still get enough at once.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"

namespace stele::server {

class UserTurns {
 public:
  using Write = absl::AnyInvocable<void()>;
  static constexpr double kWindowMin = 4;
  static constexpr double kWindowMax = 256;

  // Returns the writes to start now. Each must be followed by End.
  std::vector<Write> Offer(const std::string& user, Write write, absl::Duration now);
  // `took` is from the start of the write.
  std::vector<Write> End(const std::string& user, absl::Duration took, absl::Duration now);

  bool HasWaiting(const std::string& user) const {
    const auto found = users_.find(user);
    return found != users_.end() && !found->second.waiting.empty();
  }

 private:
  struct User {
    std::size_t running = 0;
    std::deque<Write> waiting;
    absl::Duration offered_at;
    absl::Duration busy_at = -absl::InfiniteDuration();  // when it last had a full window
  };

  std::vector<Write> Release(User* user, absl::Duration now);
  void Survey(absl::Duration now);
  void Adapt(absl::Duration took, absl::Duration now);

  std::map<std::string, User> users_;
  absl::Duration surveyed_at_ = -absl::InfiniteDuration();
  bool has_light_user_ = false;
  std::size_t busy_users_ = 0;
  double window_ = kWindowMin;
  // The shortest write of this period and of the one before.
  absl::Duration fastest_ = absl::InfiniteDuration();
  absl::Duration fastest_before_ = absl::InfiniteDuration();
  absl::Duration period_began_;
};

}  // namespace stele::server
