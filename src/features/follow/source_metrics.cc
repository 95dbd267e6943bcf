#include "src/features/follow/source_metrics.h"

#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "src/base/absl_view.h"
#include "src/features/follow/source.h"

namespace stele::server {

double SumOfMetric(std::string_view page, std::string_view name, std::string_view label) {
  double sum = 0;
  for (const absl::string_view each : absl::StrSplit(ToAbsl(page), '\n')) {
    const std::string_view line = ToStd(each);
    double value = 0;
    if (line.substr(0, line.find_first_of("{ ")) == name &&
        line.find(label) != std::string_view::npos &&
        absl::SimpleAtod(each.substr(each.rfind(' ') + 1), &value)) {
      sum += value;
    }
  }
  return sum;
}

ForeignCalls CountForeignCalls(std::string_view page, std::uint64_t follower_cluster_id) {
  const auto started = [page](const std::string& label) {
    return SumOfMetric(page, "grpc_server_started_total", label);
  };
  const auto requests = [page](const std::string& caller, const char* type) {
    return SumOfMetric(page, "etcd_server_client_requests_total",
                       absl::StrCat(caller, R"(",type=")", type));
  };
  // A follower uses neither Range nor RangeStream.
  ForeignCalls calls{.ranges = started(R"(grpc_method="Range)")};
  // Stele does not count by caller. It needs no such count, because it serves no read when frozen.
  if (page.find("\nstele_") != std::string_view::npos || requests("", "unary") == 0) return calls;
  const std::string data = CallerLabel(follower_cluster_id, /*is_about_data=*/true);
  const std::string control = CallerLabel(follower_cluster_id, /*is_about_data=*/false);
  calls.is_direct = requests(data, "unary") > 0;
  if (!calls.is_direct) return calls;
  calls.streams = requests("", "stream") - requests(data, "stream") - requests(control, "stream");
  calls.unary_on_data = requests("", "unary") - requests(data, "unary");
  calls.unary = calls.unary_on_data - requests(control, "unary");
  for (const char* service : {"pb.Maintenance", "pb.Cluster", "pb.Auth", "v1.Health"}) {
    calls.unary_on_data -= started(absl::StrCat(service, R"(",grpc_type="unary)"));
  }
  return calls;
}

}  // namespace stele::server
