#include "src/stele/supervisor/credentials.h"

#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/client/server_errors.h"
#include "src/command/typed_flags.h"

namespace stele::supervisor {
namespace {

// The user goes too, because a program that found only the name would prompt for the password.
void RemoveCredentials() {
  for (const char* const prefix : {"STELE_", "ETCDCTL_"}) {
    for (const char* const name : {"USER", "PASSWORD", "AUTH_JWT_TOKEN"}) {
      // NOLINTNEXTLINE(concurrency-mt-unsafe): the command has not started a thread yet
      unsetenv(absl::StrCat(prefix, name).c_str());
    }
  }
}

}  // namespace

Preparation WithholdingCredentials(Preparation prepare,
                                   std::optional<cli::Arguments> before_program) {
  return [prepare = std::move(prepare),
          before_program = std::move(before_program)](cli::FlagSet& flags) -> cli::Runner {
    flags.TakeProgramAfter(before_program);
    cli::Runner run = prepare(flags);
    const auto passes = std::make_shared<bool>(false);
    flags.Add("pass-credentials", passes.get(),
              "Leave this command's user, password or token in the environment of its programs");
    return [run = std::move(run), passes](cli::Session& session, const cli::Arguments& arguments) {
      if (!*passes && !cli::IsEtcdctl(session)) RemoveCredentials();
      return run(session, arguments);
    };
  };
}

bool EndIfLockedOut(const client::Caller& caller, const absl::Status& status,
                    const Wakeups& wakeups) {
  // With a password, the client replaces a token that has expired.
  const bool has_dead_token = !client::OptionsOf(caller).auth_token.empty() &&
                              absl::StrContains(status.message(), "invalid auth token");
  if (!has_dead_token && !client::IsLoginInvalid(status)) return false;
  wakeups.Fail(cli::Failure(
      cli::kExitBadConnection,
      absl::StrCat(status.message(), "; start this command again with valid credentials")));
  return true;
}

}  // namespace stele::supervisor
