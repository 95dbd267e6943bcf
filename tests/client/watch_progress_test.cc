#include "src/client/watch_progress.h"

#include <gtest/gtest.h>

#include "src/base/api_version.h"

namespace stele::client {
namespace {

TEST(WatchProgress, IsRequestedOnlyFromServersThatKeepTheOrder) {
  for (const char* version :
       {"3.4.31", "3.5.13", "3.6.0", "3.10.0", "4.0.0", stele::server::kApiVersion}) {
    EXPECT_TRUE(OrdersRequestedProgress(absl::OkStatus(), version)) << version;
  }
  for (const char* version : {"3.3.40", "3.4.30", "3.5.0", "3.5.12", "3.6.0-alpha.0", "3.6", ""}) {
    EXPECT_FALSE(OrdersRequestedProgress(absl::OkStatus(), version)) << version;
  }
  EXPECT_TRUE(
      OrdersRequestedProgress(absl::PermissionDeniedError("etcdserver: permission denied"), ""));
  EXPECT_FALSE(OrdersRequestedProgress(absl::PermissionDeniedError("denied by a proxy"), ""));
  EXPECT_FALSE(OrdersRequestedProgress(absl::UnimplementedError(""), ""));
}

TEST(WatchProgress, UsersSeeOnlyThePeriodicNotificationsThatTheyAskedFor) {
  etcdserverpb::WatchResponse response;
  EXPECT_TRUE(IsInternalProgress(response, false));
  EXPECT_FALSE(IsInternalProgress(response, true));
  response.set_watch_id(-1);
  EXPECT_TRUE(IsInternalProgress(response, true));
  response.set_canceled(true);
  EXPECT_FALSE(IsInternalProgress(response, false));
  EXPECT_FALSE(IsInternalProgress(response, true));
}

}  // namespace
}  // namespace stele::client
