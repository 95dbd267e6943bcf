// A fleet of three simulated hosts, for scenarios.
#pragma once

#include <gtest/gtest.h>

#include <iostream>

#include "tests/fleet/sim/world.h"

namespace stele::fleet::sim {

using absl::Minutes;
using absl::Seconds;

inline JobRequest Web(int64_t count, const std::string& image = "v1",
                      const std::string& name = "web") {
  return {name, {{.image = image, .ports = {{80}}}}, count};
}

class FleetScenario : public testing::Test {
 protected:
  FleetScenario() {
    for (const char* zone : {"a", "a", "b"}) world_.AddHost({{"zone", zone}});
    Run(Minutes(1));
  }

  void TearDown() override {
    EXPECT_EQ(world_.time.violation(), "");
    if (HasFailure()) std::cout << world_.time.trace();
  }

  void Run(absl::Duration span) { world_.time.RunFor(span); }

  void Settle() {
    Run(Seconds(1));
    world_.Until([this] { return world_.Divergence().empty(); });
    ASSERT_EQ(world_.Divergence(), "");
  }

  void Start(const JobRequest& request) {
    world_.Deploy(request);
    Settle();
  }

  int64_t Serving(const std::string& job = "web") const {
    const auto [listed, dead] = world_.Discovery(job);
    return listed - dead;
  }

  // Fails if discovery ever has fewer than `count` instances, or one that does not serve.
  void ExpectServiceFor(absl::Duration span, int64_t count) {
    const auto is_harmed = [&] { return Serving() < count || world_.Discovery("web").second > 0; };
    EXPECT_EQ(world_.Until(is_harmed, span), absl::InfiniteDuration());
  }

  size_t Scheduler() const {
    return static_cast<size_t>(world_.store.state().scheduler.back() - '0');
  }

  size_t HostOf(const std::string& job) const {
    return static_cast<size_t>(world_.Running(job).at(0)->assignment.host.back() - '0');
  }

  std::string Unplaced(const std::string& job) const {
    return Schedule(world_.store.state(), {world_.time.wall()}).unplaced[job].reason;
  }

  World world_{1};
};

}  // namespace stele::fleet::sim
