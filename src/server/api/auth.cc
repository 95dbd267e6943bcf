#include "src/server/api/auth.h"

#include <openssl/crypto.h>

#include <memory>
#include <string>
#include <utility>

#include "src/base/pki/revocation_changes.h"
#include "src/raft/check.h"
#include "src/server/api/auth_change.h"
#include "src/server/auth/password.h"
#include "src/server/auth/token_table.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/headers.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using CallPtr = std::shared_ptr<Call>;

// Users and roles can change while a password is looked at, but not for ever.
constexpr int kAttemptsMax = 10;
// What a waiting login holds besides the user and the password, about.
constexpr std::size_t kLoginBytes = 4096;

void Wipe(std::string* secret) {
  OPENSSL_cleanse(secret->data(), secret->size());
  secret->clear();
}

// One login.
class Login : public std::enable_shared_from_this<Login> {
 public:
  Login(AuthLimits limits, ClientPorts ports, CallPtr call, pb::AuthenticateRequest* request)
      : limits_(std::move(limits)), ports_(std::move(ports)), call_(std::move(call)) {
    user_ = request->name();
    password_.swap(*request->mutable_password());
  }
  ~Login() { Wipe(&password_); }
  Login(const Login&) = delete;
  Login& operator=(const Login&) = delete;

  void Admit() {
    if (MayTry()) return Start();
    STELE_CHECK(limits_.queue != nullptr);
    call_->StepAside();
    const bool waits =
        limits_.queue->Add(FailedLogins::NameOf(user_, call_->peer()), call_,
                           kLoginBytes + user_.size() + password_.size(),
                           [self = shared_from_this()](std::shared_ptr<LoginQueue::Turn> turn) {
                             self->turn_ = std::move(turn);
                             self->Start();
                           });
    waits ? ports_.hits->Note(Limit::kLogins) : Refuse();
  }

 private:
  bool MayTry() const { return limits_.failures->MayTry(user_, call_->peer(), ports_.now()); }

  void Start() {
    ++attempts_;
    ports_.reader->Linearizable([self = shared_from_this()](absl::StatusOr<Reader::View> view) {
      if (!view.ok()) return self->call_->Finish(view.status());
      if (!(*view)->auth().enabled()) return self->call_->Finish(storage::AuthNotEnabledError());
      const bool taken =
          self->limits_.in_hash_pool([self, view = *std::move(view)] { self->Look(view); });
      if (!taken) self->Refuse();
    });
  }

  void Refuse() {
    ports_.hits->Note(Limit::kLogins);
    call_->Finish(TooManyRequestsError());
  }

  // In the hash pool.
  void Look(const Reader::View& view) {
    if (call_->ended()) return;
    // Guesses that were sent all at once have been admitted before the first of them failed.
    if (turn_ == nullptr && !MayTry()) return Admit();
    const authpb::User* user = view->auth().FindUser(user_);
    const bool has_password = user != nullptr && !user->options().no_password();
    const std::string hash = has_password ? user->password() : std::string();
    const CheckedPasswords::Verdict verdict =
        limits_.passwords->Check(user_, password_, hash, limits_.bcrypt_cost, ports_.now());
    const bool matches = verdict == CheckedPasswords::Verdict::kRight;
    const bool may_be_new = has_password && view->follow().plan().awaits_users();
    is_repeated_ = verdict == CheckedPasswords::Verdict::kWrongAgain && !may_be_new;
    if (!matches && !may_be_new) return Fail(storage::AuthFailedError());
    // Signed here, because the confirmation may come on a thread that must not compute.
    absl::StatusOr<std::string> token = std::string();
    if (limits_.signer != nullptr) token = limits_.signer->Sign({user_, view->auth().revision()});
    if (!token.ok()) return call_->Finish(token.status());
    const auto conclude = [self = shared_from_this(), view, token](const absl::Status& status) {
      if (!status.ok()) return self->Fail(status);
      token->empty() ? self->Grant(view->auth().revision())
                     : self->Answer(*token, view->current_revision());
    };
    if (ports_.confirm_login) return ports_.confirm_login(user_, password_, matches, conclude);
    conclude(matches ? absl::OkStatus() : storage::AuthFailedError());
  }

  void Fail(const absl::Status& status) {
    // A password that was just refused is no new guess, and costs no hash.
    if (!absl::IsUnavailable(status) && !is_repeated_) {
      limits_.failures->OnFailure(user_, call_->peer(), ports_.now());
      if (turn_ != nullptr) turn_->was_new_guess = true;
    }
    call_->Finish(status);
  }

  void Grant(std::uint64_t checked_revision) {
    const std::string letters = NewTokenLetters();
    stelepb::Command command;
    stelepb::TokenGrant* grant = command.mutable_auth()->mutable_token_grant();
    grant->set_user(user_);
    grant->set_token_hash(HashToken(letters));
    grant->set_checked_revision(checked_revision);
    command.mutable_caller()->set_server(true);  // whose password was right is the grant's business
    ports_.proposer->Propose(
        &command, [self = shared_from_this(), letters](const storage::CommandResult& result) {
          if (result.status == storage::AuthOldRevisionError() && self->attempts_ < kAttemptsMax) {
            return self->Start();
          }
          if (!result.status.ok()) return self->call_->Finish(result.status);
          self->Answer(TokenOf(letters, result.index), result.revision);
        });
  }

  void Answer(std::string token, std::int64_t revision) const {
    pb::AuthenticateResponse response;
    response.set_token(std::move(token));
    response.mutable_header()->set_revision(revision);
    ReplyWithHeader(*ports_.facts, call_.get(), &response);
  }

  const AuthLimits limits_;
  const ClientPorts ports_;
  const CallPtr call_;
  std::string user_;
  std::string password_;
  int attempts_ = 0;
  bool is_repeated_ = false;
  std::shared_ptr<LoginQueue::Turn> turn_;  // null unless it has waited
};

// Hashes the password, which is wiped, and goes on with the hash.
void WithHash(const AuthLimits& limits, const CallPtr& call, std::string* password,
              absl::AnyInvocable<void(std::string)> done) {
  if (absl::Status wrong = CheckPassword(*password); !wrong.ok()) {
    Wipe(password);
    return call->Finish(wrong);
  }
  auto secret = std::make_shared<std::string>();
  secret->swap(*password);
  const bool taken = limits.in_hash_pool(
      [cost = limits.bcrypt_cost, call, secret, done = std::move(done)]() mutable {
        absl::StatusOr<std::string> hash = HashPassword(*secret, cost);
        Wipe(secret.get());
        if (!hash.ok()) return call->Finish(hash.status());
        done(*std::move(hash));
      });
  if (!taken) {
    Wipe(secret.get());
    call->Finish(TooManyRequestsError());
  }
}

// Until the upgrade from 0.7.0 is finalized, apply revokes nothing when a user is deleted or added.
absl::Status CheckHasNoFormerCertificates(const storage::ReadView& view, const std::string& user) {
  if (user == storage::kRootName || view.auth().FindUser(user) != nullptr ||
      storage::IsFinalizedFor(storage::ApplyRule::kSafeDefaults, view) ||
      pki::CertificateIdsOf(pki::Registry::Of(view.Settings("pki/")), user).empty()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "stele: a deleted user of this name has certificates, which would get the new user's rights. "
      "First run `stele cert revoke --all-of USER`, or `stele cluster finalize`");
}

void AddUser(const AuthLimits& limits, const ClientPorts& ports, const CallPtr& call,
             pb::AuthUserAddRequest* request) {
  if (request->name().empty()) return call->Finish(storage::UserEmptyError());
  const absl::Status is_free =
      CheckHasNoFormerCertificates(*ports.reader->Serializable(), request->name());
  if (!is_free.ok()) return call->Finish(is_free);
  auto command = std::make_shared<stelepb::Command>();
  authpb::User* user = command->mutable_auth()->mutable_user_add();
  user->set_name(request->name());
  user->mutable_options()->set_no_password(request->options().no_password());
  if (request->options().no_password()) {
    return AnswerAuthChange<pb::AuthUserAddResponse>(ports, call, command.get());
  }
  if (ports.proposer->needs_passwords()) command->set_password(request->password());
  WithHash(limits, call, request->mutable_password(), [ports, call, command](std::string hash) {
    command->mutable_auth()->mutable_user_add()->set_password(std::move(hash));
    AnswerAuthChange<pb::AuthUserAddResponse>(ports, call, command.get());
  });
}

void ChangePassword(const AuthLimits& limits, const ClientPorts& ports, const CallPtr& call,
                    pb::AuthUserChangePasswordRequest* request) {
  auto command = std::make_shared<stelepb::Command>();
  command->mutable_auth()->mutable_password_change()->set_user(request->name());
  if (ports.proposer->needs_passwords()) command->set_password(request->password());
  WithHash(limits, call, request->mutable_password(), [ports, call, command](std::string hash) {
    command->mutable_auth()->mutable_password_change()->set_password_hash(std::move(hash));
    AnswerAuthChange<pb::AuthUserChangePasswordResponse>(ports, call, command.get());
  });
}

void TellStatus(const ClientPorts& ports, const CallPtr& call) {
  ports.reader->Linearizable([facts = ports.facts, call](absl::StatusOr<Reader::View> view) {
    if (!view.ok()) return call->Finish(view.status());
    pb::AuthStatusResponse response;
    response.set_enabled((*view)->auth().enabled());
    response.set_authrevision((*view)->auth().revision());
    response.mutable_header()->set_revision((*view)->current_revision());
    ReplyWithHeader(*facts, call.get(), &response);
  });
}

}  // namespace

void AddAuthMethods(const AuthLimits& limits, const ClientPorts& ports, MethodRows* rows) {
  AddRoleMethods(ports, rows);
  rows->AddUnary<pb::AuthStatusRequest>(
      "/etcdserverpb.Auth/AuthStatus", ports.facts,
      [ports](const CallPtr& call, std::unique_ptr<pb::AuthStatusRequest>) {
        TellStatus(ports, call);
      });
  rows->AddUnary<pb::AuthenticateRequest>(
      "/etcdserverpb.Auth/Authenticate", ports.facts,
      [limits, ports](const CallPtr& call, std::unique_ptr<pb::AuthenticateRequest> request) {
        std::make_shared<Login>(limits, ports, call, request.get())->Admit();
      });
  rows->AddUnary<pb::AuthUserAddRequest>(
      "/etcdserverpb.Auth/UserAdd", ports.facts,
      [limits, ports](const CallPtr& call, std::unique_ptr<pb::AuthUserAddRequest> request) {
        AddUser(limits, ports, call, request.get());
      });
  rows->AddUnary<pb::AuthUserChangePasswordRequest>(
      "/etcdserverpb.Auth/UserChangePassword", ports.facts,
      [limits, ports](const CallPtr& call,
                      std::unique_ptr<pb::AuthUserChangePasswordRequest> request) {
        ChangePassword(limits, ports, call, request.get());
      });
}

}  // namespace stele::server
