#include <gtest/gtest.h>

#include <array>
#include <string>
#include <thread>
#include <vector>

#include "src/server/metrics/front_meters.h"
#include "src/server/metrics/meter.h"
#include "src/server/monitoring/families.h"

namespace stele::server {
namespace {

constexpr std::array<double, 3> kBounds = {1, 2, 4};

TEST(Histogram, CountsABoundAsWithinIt) {
  Histogram histogram(kBounds);
  for (const double value : {0.5, 1.0, 1.5, 4.0, 4.5}) histogram.Observe(value);
  const HistogramReading reading = histogram.Read();
  EXPECT_EQ(reading.counts, (std::vector<std::uint64_t>{2, 1, 1, 1}));
  EXPECT_DOUBLE_EQ(reading.sum, 11.5);
}

TEST(Histogram, SumsAreOfEqualBounds) {
  Histogram one(kBounds);
  Histogram other(kBounds);
  one.Observe(1);
  other.Observe(3);
  HistogramReading sum;
  sum.Add(one.Read());
  sum.Add(other.Read());
  EXPECT_EQ(sum.counts, (std::vector<std::uint64_t>{1, 0, 1, 0}));
  EXPECT_DOUBLE_EQ(sum.sum, 4);
}

TEST(Histogram, ManyThreadsLoseNothing) {
  constexpr int kEach = 10'000;
  Histogram histogram(kBounds);
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (int j = 0; j < kEach; ++j) histogram.ObserveFromAny(1);
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(histogram.Read().counts[0], 4U * kEach);
  EXPECT_DOUBLE_EQ(histogram.Read().sum, 4.0 * kEach);
}

TEST(Families, BucketsAddUpInTheText) {
  Histogram histogram(kBounds);
  histogram.Observe(1);
  histogram.Observe(3);
  Families families;
  families.Histogram("x_seconds", "Help.", histogram.Read());
  const std::string text = families.Text();
  for (const char* line :
       {"# TYPE x_seconds histogram\n", "x_seconds_bucket{le=\"1\"} 1\n",
        "x_seconds_bucket{le=\"2\"} 1\n", "x_seconds_bucket{le=\"4\"} 2\n",
        "x_seconds_bucket{le=\"+Inf\"} 2\n", "x_seconds_sum 4\n", "x_seconds_count 2\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << text;
  }
}

TEST(ClientVersions, AreFewWhateverClientsSay) {
  ClientVersions versions;
  const std::size_t known = versions.NumberOf("3.5");
  EXPECT_EQ(versions.NumberOf("3.5"), known);
  versions.Count(known, true);
  versions.Count(versions.NumberOf(""), false);
  versions.Count(versions.NumberOf("3.5\"} 1\nx{y=\""), false);
  for (int i = 0; i < 100; ++i) versions.Count(versions.NumberOf("9." + std::to_string(i)), true);
  const std::vector<ClientVersions::Reading> readings = versions.Read();
  EXPECT_EQ(readings.size(), ClientVersions::kVersionsMax + 1);
  EXPECT_EQ(readings[0].version, "3.5");
  EXPECT_EQ(readings[0].unary, 1U);
  EXPECT_EQ(readings[1].version, "unknown");
  EXPECT_EQ(readings[1].stream, 2U);
  EXPECT_EQ(readings.back().version, "other");
  EXPECT_EQ(readings.back().unary, 86U);
}

}  // namespace
}  // namespace stele::server
