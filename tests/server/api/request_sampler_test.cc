#include "src/server/api/request_sampler.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "proto/stele.pb.h"
#include "tests/server/watch/fake_call.h"

namespace stele::server {
namespace {

class RequestSamplerTest : public ::testing::Test {
 protected:
  // Returns whether the request was sampled.
  bool Put(const std::string& key, absl::Duration took) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    const std::shared_ptr<Call> call = std::make_shared<FakeCall>();
    const std::shared_ptr<Call> offered = sampler_->Offer(call, "/etcdserverpb.KV/Put", request);
    now_ += took;
    offered->Finish(absl::OkStatus());
    return offered != call;
  }

  stelepb::ActivityResponse Read() {
    stelepb::ActivityResponse response;
    sampler_->Read(&response);
    return response;
  }

  absl::Duration now_ = absl::Hours(1);
  const std::shared_ptr<RequestSampler> sampler_ =
      std::make_shared<RequestSampler>([this] { return now_; });
};

TEST_F(RequestSamplerTest, SamplesOnlyWhileSomebodyReads) {
  EXPECT_FALSE(Put("a", absl::Milliseconds(1)));
  EXPECT_EQ(Read().window_ms(), 0);
  EXPECT_TRUE(Put("a", absl::Seconds(11)));
  EXPECT_FALSE(sampler_->is_on());
}

TEST_F(RequestSamplerTest, EstimatesAHighRateFromFewSamples) {
  constexpr int kPerSecond = 20'000;
  int sampled = 0;
  for (int i = 0; i < 5 * kPerSecond; ++i) {
    if (i % kPerSecond == 0) Read();
    const bool is_hot = i % 4 != 0;
    sampled += Put(is_hot ? "/hot/a/b" : "/cold/x", absl::Microseconds(is_hot ? 20 : 140)) ? 1 : 0;
  }
  EXPECT_LT(sampled, 5000);
  const stelepb::ActivityResponse activity = Read();
  EXPECT_NEAR(activity.total().per_second(), kPerSecond, 0.2 * kPerSecond);
  EXPECT_EQ(activity.total().p50_us(), 20);
  EXPECT_EQ(activity.total().p99_us(), 140);
  ASSERT_EQ(activity.prefixes_size(), 2);
  EXPECT_EQ(activity.prefixes(0).name(), "/hot/a/");
  EXPECT_EQ(activity.prefixes(1).name(), "/cold/");
  EXPECT_EQ(activity.methods(0).name(), "Put");
}

TEST(BusyPrefixTest, EndsAfterTheSecondFolder) {
  EXPECT_EQ(BusyPrefixOf("/registry/pods/default/web"), "/registry/pods/");
  EXPECT_EQ(BusyPrefixOf("queue/17"), "queue/");
  EXPECT_EQ(BusyPrefixOf("plain"), "plain");
  EXPECT_EQ(BusyPrefixOf(std::string(1000, 'k')).size(), 128U);
}

}  // namespace
}  // namespace stele::server
