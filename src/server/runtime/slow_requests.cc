#include "src/server/runtime/slow_requests.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/server/runtime/log_pace.h"

namespace stele::server {
namespace {

constexpr std::size_t kNamedMax = 5;

}  // namespace

std::string SlowRequestText(const SlowRequest& request) {
  const std::string steps =
      absl::StrJoin(request.steps, ", ", [](std::string* text, const SlowRequest::Step& step) {
        absl::StrAppend(text, absl::FormatDuration(step.took), " ", step.what);
      });
  return absl::StrCat("slow request: ", request.what, " took ", absl::FormatDuration(request.took),
                      steps.empty() ? "" : ": ", steps);
}

void WarnOfSlow(const std::vector<SlowRequest>& requests) {
  static LogPace pace;
  const std::optional<std::uint64_t> left_out = pace.Admit(MonotonicNow());
  if (!left_out) return;
  if (*left_out > 0) spdlog::warn("slow requests: {} more batches", *left_out);
  for (std::size_t i = 0; i < requests.size() && i < kNamedMax; ++i) {
    spdlog::warn("{}", SlowRequestText(requests[i]));
  }
  if (requests.size() > kNamedMax) {
    spdlog::warn("slow requests: {} more in the same batch", requests.size() - kNamedMax);
  }
}

}  // namespace stele::server
