// Who a client says it is: logs in when first asked, and again when the server does not know the
// token any more. Internal to src/client; shows gRPC.
//
// Thread-safe.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "src/client/boot_time.h"

namespace stele::client {

class Credentials {
 public:
  // An empty user is nobody: nothing is ever added to a call.
  // A `fixed_token` is added to every call instead, and there is no login.
  Credentials(std::string user, std::string password, std::string fixed_token = "");

  // Adds the token to a call on this channel; logs in first if there is none. `*token` is what was
  // added, empty where nobody has to log in. A server without authentication takes everybody.
  // `requires_leader` applies to the login.
  absl::Status Sign(const std::shared_ptr<grpc::Channel>& channel, const TimeLimit& limit,
                    bool requires_leader, grpc::ClientContext* context, std::string* token);

  // A call with `token` ended with this status: whether another login may help, which the next Sign
  // then makes. The server has done nothing for such a call, so it may be sent again.
  bool Renews(const std::string& token, const absl::Status& status);
  // The same for a watch that was refused with this text.
  bool Renews(const std::string& token, const std::string& cancel_reason);

 private:
  std::optional<std::string> token() const;
  bool Forget(const std::string& token);

  const std::string user_;
  const std::string password_;
  const std::string fixed_token_;
  std::timed_mutex login_mutex_;  // held while logging in; before mutex_
  mutable absl::Mutex mutex_;
  std::optional<std::string> token_ ABSL_GUARDED_BY(mutex_);
};

// How often a call may be sent again because its token was not known.
inline constexpr int kRenewalsMax = 3;

}  // namespace stele::client
