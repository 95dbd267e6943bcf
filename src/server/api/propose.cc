#include <memory>
#include <utility>

#include "src/server/rpc/guard.h"
#include "src/server/rpc/ports.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

// Users and roles can change under a proposal again and again, but not for ever.
constexpr int kAttemptsMax = 10;

// A command that is proposed until users and roles do not change under it.
struct Attempt {
  Proposer* proposer = nullptr;
  CallGuard* guard = nullptr;
  std::shared_ptr<Call> call;
  stelepb::Command command;
  Proposer::Done done;
  int count = 0;
};

void Try(std::shared_ptr<Attempt> attempt) {
  const Call::CallerPtr caller = attempt->call->caller();
  if (caller != nullptr) *attempt->command.mutable_caller() = *caller;
  ++attempt->count;
  stelepb::Command* const command = &attempt->command;
  Proposer* const proposer = attempt->proposer;
  Proposer::Conditions conditions{attempt->call};
  proposer->ProposeIf(std::move(conditions), command,
                      [attempt = std::move(attempt)](storage::CommandResult result) mutable {
                        // This member may not yet have heard that authentication is on.
                        const bool is_outdated = result.status == storage::AuthOldRevisionError() ||
                                                 (result.status == storage::UserEmptyError() &&
                                                  attempt->call->caller() == nullptr);
                        const bool again = is_outdated && attempt->count < kAttemptsMax &&
                                           attempt->guard->Renew(*attempt->call);
                        if (again) return Try(std::move(attempt));
                        attempt->done(std::move(result));
                      });
}

}  // namespace

void Proposer::ProposeFor(const std::shared_ptr<Call>& call, stelepb::Command* command, Done done) {
  if (guard_ == nullptr || (guard_->open() && !call->says_who_calls())) {
    return ProposeIf({call}, command, std::move(done));
  }
  auto attempt = std::make_shared<Attempt>();
  attempt->proposer = this;
  attempt->guard = guard_;
  attempt->call = call;
  attempt->command = std::move(*command);
  attempt->done = std::move(done);
  Try(std::move(attempt));
}

}  // namespace stele::server
