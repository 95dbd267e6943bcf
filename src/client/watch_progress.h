// Which progress notifications a watch may ask for, and which its user sees. Pure.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "proto/rpc.pb.h"

namespace stele::client {

// Whether a server answers a progress request only after all earlier events, judged by the outcome
// of a Status call and the version in its response. Resuming at an early answer would skip events.
bool OrdersRequestedProgress(const absl::Status& status, absl::string_view version);

// Whether this answers a progress request, as opposed to being a periodic notification.
bool IsRequestedProgress(const etcdserverpb::WatchResponse& response);

// Whether this is progress that only the library has asked for.
bool IsInternalProgress(const etcdserverpb::WatchResponse& response, bool user_wants_progress);

}  // namespace stele::client
