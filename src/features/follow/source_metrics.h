// Reads the page /metrics of a member of the source. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace stele::server {

// The sum of the samples with this name whose labels contain `label`.
double SumOfMetric(std::string_view page, std::string_view name, std::string_view label = "");

// Calls since the member's start, without those of one follower.
struct ForeignCalls {
  double ranges = 0;
  double streams = 0;
  double unary = 0;
  // Counts unary calls other than those for the status, members or users. A call that begins while
  // the page is written can make this count too high for a moment.
  double unary_on_data = 0;
  // False if the member counts its callers, but has never seen this follower.
  bool is_direct = true;

  bool HasUsedDataSince(const ForeignCalls& before) const {
    return streams > before.streams ||
           (unary > before.unary && unary_on_data > before.unary_on_data);
  }
};

ForeignCalls CountForeignCalls(std::string_view page, std::uint64_t follower_cluster_id);

}  // namespace stele::server
