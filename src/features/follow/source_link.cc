#include "src/features/follow/source_link.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "fmt/format.h"
#include "proto/rpc.pb.h"
#include "src/base/prefix.h"
#include "src/base/snapshot_format.h"
#include "src/server/rpc/errors.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

constexpr char kRenewalPath[] = "/etcdserverpb.Lease/LeaseKeepAlive";

std::int64_t NextAttemptNs(Backoff* backoff) {
  return EventLoop::SteadyNow() + absl::ToInt64Nanoseconds(backoff->Next());
}

}  // namespace

class SourceLink::OpenCall final : public ClientStream::Events {
 public:
  OpenCall(SourceLink* link, Listener listener) : link_(link), listener_(std::move(listener)) {}

  void OnMessage(std::string_view message) override {
    if (const auto stream = std::exchange(closes_on_response, {}).lock()) stream->HalfClose();
    listener_.on_message(message);
  }
  void OnEnd(const absl::Status& status) override {
    listener_.on_end(status);
    link_->loop_->Post([link = link_, at = position] { link->calls_.erase(at); });
  }

  std::list<std::unique_ptr<OpenCall>>::iterator position;
  std::weak_ptr<GrpcClientStream> closes_on_response;

 private:
  SourceLink* const link_;
  const Listener listener_;
};

SourceLink::SourceLink(EventLoop* loop, Options options, std::function<void()> on_change)
    : loop_(loop),
      options_(std::move(options)),
      on_change_(std::move(on_change)),
      connection_(loop, options_.connection, this) {}

SourceLink::~SourceLink() {
  is_closing_ = true;
  connection_.Close();
}

void SourceLink::Connect() {
  if (error_.ok() || is_connecting_ || EventLoop::SteadyNow() < retry_at_ns_) return;
  is_connecting_ = true;
  connection_.Close();
  connection_.Connect();
}

absl::Status SourceLink::Usable() const {
  const std::uint64_t expected = options_.cluster_id();
  if (!error_.ok() || expected == 0 || expected == cluster_id_) return error_;
  return absl::FailedPreconditionError(
      fmt::format("it belongs to cluster {:x}, and the source is {:x}", cluster_id_, expected));
}

void SourceLink::OnConnected() {
  token_.clear();
  LogIn([this](const absl::Status& status) { status.ok() ? Identify() : Conclude(status); });
}

void SourceLink::OnConnectionLost(const absl::Status& reason) {
  Conclude(absl::StrContains(reason.message(), "certificate") ? AsRefusal(reason) : reason);
}

void SourceLink::Identify() {
  CallOnce({"/etcdserverpb.Maintenance/Status", ""}, [this](absl::StatusOr<std::string> bytes) {
    etcdserverpb::StatusResponse response;
    if (LacksRootRole(bytes.status())) return Conclude(NeedsRootError());
    if (!bytes.ok()) return Conclude(bytes.status());
    if (!response.ParseFromString(*bytes) || response.islearner()) {
      return Conclude(absl::FailedPreconditionError("it is not a voting member"));
    }
    cluster_id_ = response.header().cluster_id();
    Conclude(absl::OkStatus());
  });
}

void SourceLink::Conclude(const absl::Status& status) {
  if (is_closing_) return;
  is_connecting_ = false;
  error_ = status;
  if (status.ok()) {
    after_loss_.Reset();
    after_refusal_.Reset();
  } else {
    retry_at_ns_ = NextAttemptNs(IsRefusal(status) ? &after_refusal_ : &after_loss_);
  }
  on_change_();
}

void SourceLink::LogIn(std::function<void(const absl::Status&)> then) {
  if (options_.user.empty()) return then(absl::OkStatus());
  awaiting_login_.push_back(std::move(then));
  if (awaiting_login_.size() > 1) return;
  const absl::StatusOr<std::string> password = options_.password();
  if (!password.ok()) return OnLoggedIn(AsRefusal(password.status()));
  if (*password == failed_login_.password && EventLoop::SteadyNow() < failed_login_.retry_at_ns) {
    return OnLoggedIn(failed_login_.status);
  }
  etcdserverpb::AuthenticateRequest request;
  request.set_name(options_.user);
  request.set_password(*password);
  CallOnce({kLoginPath, request.SerializeAsString()}, [this,
                                                       request](absl::StatusOr<std::string> bytes) {
    etcdserverpb::AuthenticateResponse response;
    if (bytes.ok() && !response.ParseFromString(*bytes)) bytes = absl::DataLossError("no token");
    token_ = response.token();
    const bool is_open = bytes.status().message() == storage::AuthNotEnabledError().message();
    const absl::Status status =
        is_open ? absl::OkStatus() : Prefix("--follow-user: ", bytes.status());
    if (status.ok()) after_wrong_password_.Reset();
    if (!absl::IsInvalidArgument(status)) return OnLoggedIn(status);
    failed_login_ = {request.password(), AsRefusal(status), NextAttemptNs(&after_wrong_password_)};
    OnLoggedIn(failed_login_.status);
  });
}

void SourceLink::OnLoggedIn(const absl::Status& status) {
  for (const auto& then : std::exchange(awaiting_login_, {})) then(status);
}

void SourceLink::Call(const std::shared_ptr<const SourceCall>& call, Source::Done done,
                      int attempts) {
  const auto finish = std::make_shared<Source::Done>(std::move(done));
  // Another call may log in before the response comes.
  const bool has_token = !token_.empty();
  CallOnce(*call, [this, call, finish, attempts, has_token](absl::StatusOr<std::string> bytes) {
    if (attempts <= 1) return (*finish)(std::move(bytes));
    // etcd refuses a call with a certificate if the users change meanwhile. It has had no effect.
    if (!has_token && bytes.status().message() == storage::AuthOldRevisionError().message()) {
      return Call(call, std::move(*finish), attempts - 1);
    }
    // Without a token, the source takes the call for that of the certificate's user.
    const bool needs_login =
        has_token ? IsRefusedToken(bytes.status()) : LacksRootRole(bytes.status());
    if (!needs_login || options_.user.empty()) return (*finish)(std::move(bytes));
    LogIn([this, call, finish, attempts](const absl::Status& status) {
      // The login may be older than the last change of users. Each costs the source a hash.
      if (status.ok()) return Call(call, std::move(*finish), attempts / 2);
      const absl::Status unsent = UnreachableError(std::string(status.message()));
      (*finish)(IsRefusal(status) ? AsRefusal(unsent) : unsent);
    });
  });
}

void SourceLink::CallOnce(const SourceCall& call, Source::Done done) {
  const auto finish = std::make_shared<Source::Done>(std::move(done));
  const auto on_message = [finish](std::string_view message) {
    if (*finish) std::exchange(*finish, nullptr)(std::string(message));
  };
  const auto on_end = [finish](const absl::Status& status) {
    if (!*finish) return;
    std::exchange(*finish, nullptr)(status.ok() ? absl::UnavailableError("no response") : status);
  };
  Open(call, /*is_last=*/true, {on_message, on_end});
}

void SourceLink::Open(const SourceCall& call, bool is_last, Listener listener) {
  // A member without a leader then refuses at once.
  GrpcClientConnection::Metadata metadata = {
      {"hasleader", "true"},
      {kSnapshotFormatMetadata, kOwnSnapshotFormat},
      {"client-api-version", CallerLabel(options_.own_cluster_id, IsAboutData(call.path))}};
  if (!token_.empty() && call.path != kLoginPath) metadata.emplace_back("token", token_);
  OpenCall& open = *calls_.emplace_front(std::make_unique<OpenCall>(this, std::move(listener)));
  open.position = calls_.begin();
  const auto stream = connection_.Open(call.path, metadata, call.timeout, &open);
  if (stream == nullptr || !stream->Write(call.request)) {
    if (stream != nullptr) stream->Cancel();
    return open.OnEnd(NoLeaderError());  // like that refusal, it is worth another attempt
  }
  // etcd's grpc-proxy drops a renewal whose stream is closed before the response.
  if (call.path == kRenewalPath) {
    open.closes_on_response = stream;
  } else if (is_last) {
    stream->HalfClose();
  }
}

}  // namespace stele::server
