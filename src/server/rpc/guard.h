// Who may call what, as the handlers see it. Every request passes a guard before its handler; what
// is read is looked at again in the view it is read from, and what is written again in apply.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/call.h"
#include "src/storage/auth/auth_state.h"
#include "src/storage/auth/request_needs.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// All calls are thread-safe.
class CallGuard {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  virtual ~CallGuard() = default;
  // Authentication is off: whoever calls need not be looked at.
  virtual bool open() const = 0;
  // Finds out who calls `path`, notes it in the call, and says whether this request may be served.
  // Maybe at once, maybe later on another thread. The request outlives `done`.
  virtual void Check(const std::string& path, const std::shared_ptr<Call>& call,
                     const google::protobuf::Message& request, Done done) = 0;
  // Whether the caller may read what the view is about to be asked for.
  virtual absl::Status CheckRead(Call& call, const storage::ReadView& view,
                                 const storage::RequestNeeds& needs) = 0;
  // The caller has the role root, or it is `otherwise`, in this view.
  virtual absl::Status CheckRoot(Call& call, const storage::ReadView& view, bool otherwise) = 0;
  // Finds out again who calls, because users or roles have changed. False: to no avail.
  virtual bool Renew(Call& call) = 0;
};

// For a list that needs the root role unless the caller asks only for its own part. Returns the
// user to whom the list is limited; none while authentication is off.
inline absl::StatusOr<std::optional<std::string>> OwnerOfList(CallGuard* guard, Call& call,
                                                              const storage::ReadView& view,
                                                              bool only_own) {
  if (guard == nullptr || !view.auth().enabled()) return std::nullopt;
  if (absl::Status may = guard->CheckRoot(call, view, only_own); !may.ok()) return may;
  if (!only_own) return std::nullopt;
  return call.caller() == nullptr ? call.certificate_name() : call.caller()->user();
}

// What the guard says of a request that reads; without a guard all may be read.
template <class Request>
absl::Status MayRead(CallGuard* guard, Call& call, const storage::ReadView& view,
                     const Request& request) {
  if (guard == nullptr || !view.auth().enabled()) return absl::OkStatus();
  using storage::AddNeeds;
  storage::RequestNeeds needs;
  AddNeeds(request, &needs);
  return guard->CheckRead(call, view, needs);
}

}  // namespace stele::server
