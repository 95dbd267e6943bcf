// The guard of the client port: finds out who calls, by the token or by the certificate, and looks
// up in the method table what that takes.
//
// It decides by what this member has applied. Where that may be too old to refuse somebody, it asks
// for everything up to now first, so a member that lags never refuses what another has allowed.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "src/server/auth/method_access.h"
#include "src/server/auth/token_signer.h"
#include "src/server/auth/token_table.h"
#include "src/server/rpc/guard.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class AuthGate final : public CallGuard {
 public:
  struct Options {
    // A certificate's common name is a user's name, if no token was sent (--client-cert-auth).
    bool trust_common_names = false;
    const NodeFacts* facts = nullptr;  // null if the member is never out of service
  };

  // All outlive the gate. `signer` is null where tokens are simple.
  AuthGate(const Options& options, Reader* reader, TokenTable* tokens, const TokenSigner* signer)
      : options_(options), reader_(reader), tokens_(tokens), signer_(signer) {}

  // Users and roles are as in this state from now on. By the apply thread, and once before the
  // rest.
  void OnAuthState(const storage::AuthState& auth) { open_ = !auth.enabled(); }

  // While the flag is set, the users here may be out of date, and callers get only the status.
  // REQUIRES: before the first call; the flag outlives the calls.
  void set_locked_out(const std::atomic<bool>* flag) { locked_out_ = flag; }

  bool is_auth_off() const { return open_.load(std::memory_order_acquire); }
  bool open() const override { return is_auth_off() && !IsLockedOut(); }
  void Check(const std::string& path, const std::shared_ptr<Call>& call,
             const google::protobuf::Message& request, Done done) override;
  absl::Status CheckRead(Call& call, const storage::ReadView& view,
                         const storage::RequestNeeds& needs) override;
  absl::Status CheckRoot(Call& call, const storage::ReadView& view, bool otherwise) override;
  bool Renew(Call& call) override;

 private:
  struct Verdict {
    absl::Status status;
    bool may_be_stale = false;  // a newer view could say something else
  };

  bool IsLockedOut() const { return locked_out_ != nullptr && *locked_out_; }
  Verdict Judge(const MethodRow* row, Call& call, const google::protobuf::Message& request,
                const storage::ReadView& view) const;
  // Notes the caller in the call; a call without a token is nobody's.
  Verdict Identify(Call& call, const storage::ReadView& view) const;
  // As of this view; by a token that was found out before, nothing is asked again.
  absl::Status KnowCaller(Call& call, const storage::ReadView& view) const;

  const Options options_;
  Reader* const reader_;
  TokenTable* const tokens_;
  const TokenSigner* const signer_;
  const std::atomic<bool>* locked_out_ = nullptr;
  std::atomic<bool> open_{true};
};

}  // namespace stele::server
