#include "src/client/watch_progress.h"

#include <array>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace stele::client {
namespace {

bool IsProgress(const etcdserverpb::WatchResponse& response) {
  return response.events().empty() && !response.created() && !response.canceled();
}

}  // namespace

bool OrdersRequestedProgress(const absl::Status& status, absl::string_view version) {
  // The releases of etcd that reserve Status for root are newer than the fix.
  if (!status.ok()) return status.message() == "etcdserver: permission denied";
  const std::vector<absl::string_view> parts = absl::StrSplit(version, '.');
  std::array<int, 3> release = {};
  if (parts.size() != release.size()) return false;
  for (size_t i = 0; i < parts.size(); ++i) {
    if (!absl::SimpleAtoi(parts[i], &release.at(i))) return false;
  }
  return release >= std::array{3, 5, 13} ||
         (release >= std::array{3, 4, 31} && release < std::array{3, 5, 0});
}

bool IsRequestedProgress(const etcdserverpb::WatchResponse& response) {
  return IsProgress(response) && response.watch_id() == -1;
}

bool IsInternalProgress(const etcdserverpb::WatchResponse& response, bool user_wants_progress) {
  return user_wants_progress ? IsRequestedProgress(response) : IsProgress(response);
}

}  // namespace stele::client
