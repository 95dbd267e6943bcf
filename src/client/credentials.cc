#include "src/client/credentials.h"

#include <utility>

#include "absl/strings/match.h"
#include "proto/rpc.grpc.pb.h"
#include "src/client/connections.h"

namespace stele::client {
namespace {

constexpr char kNotEnabledText[] = "etcdserver: authentication is not enabled";
// A token that is not known, one from before users changed, and none although one is needed.
constexpr const char* kLoginTexts[] = {
    "etcdserver: invalid auth token",
    "etcdserver: revision of auth store is old",
    "etcdserver: user name is empty",
};

}  // namespace

Credentials::Credentials(std::string user, std::string password, std::string fixed_token)
    : user_(fixed_token.empty() ? std::move(user) : ""),
      password_(std::move(password)),
      fixed_token_(std::move(fixed_token)) {}

absl::Status Credentials::Sign(const std::shared_ptr<grpc::Channel>& channel,
                               const TimeLimit& limit, bool requires_leader,
                               grpc::ClientContext* context, std::string* token) {
  *token = fixed_token_;
  if (!token->empty()) context->AddMetadata("token", *token);
  if (user_.empty()) return absl::OkStatus();
  std::optional<std::string> known = this->token();
  std::unique_lock login(login_mutex_, std::defer_lock);
  if (!known) {
    if (!login.try_lock_for(absl::ToChronoNanoseconds(limit.Left()))) {
      return absl::DeadlineExceededError("context deadline exceeded");
    }
    known = this->token();
  }
  if (!known) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(user_);
    request.set_password(password_);
    etcdserverpb::AuthenticateResponse response;
    grpc::ClientContext own;
    own.set_deadline(ToDeadline(limit));
    if (requires_leader) RequireLeader(&own);
    etcdserverpb::Auth::Stub stub(channel);
    const grpc::Status answer = stub.Authenticate(&own, request, &response);
    if (!answer.ok() && answer.error_message() != kNotEnabledText) return ToStatus(answer);
    known = response.token();  // empty where nobody has to log in
    absl::MutexLock lock(&mutex_);
    token_ = known;
  }
  if (!known->empty()) context->AddMetadata("token", *known);
  *token = *known;
  return absl::OkStatus();
}

bool Credentials::Renews(const std::string& token, const absl::Status& status) {
  return !status.ok() && Renews(token, std::string(status.message()));
}

bool Credentials::Renews(const std::string& token, const std::string& cancel_reason) {
  if (user_.empty()) return false;
  for (const char* text : kLoginTexts) {
    if (absl::EndsWith(cancel_reason, text)) return Forget(token);
  }
  return false;
}

std::optional<std::string> Credentials::token() const {
  absl::MutexLock lock(&mutex_);
  return token_;
}

bool Credentials::Forget(const std::string& token) {
  absl::MutexLock lock(&mutex_);
  if (token_ == token) token_.reset();  // unless somebody has logged in meanwhile
  return true;
}

}  // namespace stele::client
