// Rows of the service Auth.
#pragma once

#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "src/server/api/method_rows.h"
#include "src/server/auth/checked_passwords.h"
#include "src/server/auth/failed_logins.h"
#include "src/server/auth/login_queue.h"
#include "src/server/auth/token_signer.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

struct AuthLimits {
  int bcrypt_cost = 10;
  // Runs what hashes passwords and signs tokens; false: too much waits for that.
  std::function<bool(absl::AnyInvocable<void()>)> in_hash_pool = nullptr;
  const TokenSigner* signer = nullptr;  // none: tokens are simple
  std::shared_ptr<FailedLogins> failures = std::make_shared<FailedLogins>(0);
  // Where logins wait after too many failures. Null only if `failures` has no limit.
  std::shared_ptr<LoginQueue> queue = nullptr;
  std::shared_ptr<CheckedPasswords> passwords = std::make_shared<CheckedPasswords>();
};

// All of them.
void AddAuthMethods(const AuthLimits& limits, const ClientPorts& ports, MethodRows* rows);
// Those that have nothing to do with passwords and tokens.
void AddRoleMethods(const ClientPorts& ports, MethodRows* rows);

}  // namespace stele::server
