#include "src/client/connections.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/rpc.grpc.pb.h"
#include "src/client/blocking_connection.h"
#include "src/client/client.h"
#include "src/client/endpoint_probe.h"
#include "src/client/grpc_errno.h"
#include "src/client/retry.h"
#include "src/client/tls_credentials.h"

namespace stele::client {
namespace {

// gRPC's threads may be in a TLS handshake while the program exits, and crash if OpenSSL has freed
// its locks. The option counts only before the first use of OpenSSL.
[[gnu::constructor]] void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

constexpr char kSilent[] = "no response";
constexpr char kEndpointPayload[] = "stele.endpoint";
constexpr absl::Duration kReconnectPauseMin = absl::Milliseconds(50);
constexpr absl::Duration kReconnectPauseMax = absl::Seconds(1);

// A notice of a channel's next change cannot be taken back, only run out, so that this is also how
// long the destructor may have to wait for it.
constexpr absl::Duration kNoticeTimeout = absl::Milliseconds(100);

constexpr absl::Duration kProbeTimeMax = absl::Seconds(1);

int Milliseconds(absl::Duration duration) {
  return static_cast<int>(absl::ToInt64Milliseconds(duration));
}

grpc::ChannelArguments Arguments(const ClientOptions& options) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetMaxSendMessageSize(-1);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, Milliseconds(options.keepalive_time));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, Milliseconds(options.keepalive_timeout));
  // A silent watch has no messages of its own that would earn it the right to ping.
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, Milliseconds(kReconnectPauseMin));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, Milliseconds(kReconnectPauseMax));
  // Also the limit of one attempt to connect. Without a dial timeout, gRPC's default of 20 s holds.
  if (options.dial_timeout > absl::ZeroDuration()) {
    arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                     Milliseconds(std::min(options.dial_timeout, absl::Hours(24))));
  }
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  // Proxies are for the web; a cluster's members are reached directly.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return arguments;
}

// Why `channel` is not connected. gRPC tells this only to a call, which fails at
// once and unsent while the channel has given up for the moment. Its text is a chain of causes:
// "... last error: UNKNOWN: ipv4:127.0.0.1:2379: Failed to connect to remote host: Connection
// refused".
std::string CauseOf(const std::shared_ptr<grpc::Channel>& channel) {
  if (channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_TRANSIENT_FAILURE) return kSilent;
  grpc::ClientContext context;
  context.set_deadline(ToDeadline(TimeLimit(kNoticeTimeout)));
  etcdserverpb::StatusResponse response;
  const grpc::Status failed =
      etcdserverpb::Maintenance::Stub(channel).Status(&context, {}, &response);
  if (failed.error_code() != grpc::StatusCode::UNAVAILABLE) return kSilent;
  return failed.error_message();
}

constexpr char kTlsAdvice[] =
    " (the server may require TLS; after `steled --init`, run `. DATA_DIR/pki/root/env`)";

// Why TLS with a server that accepts connections fails; empty if it does not. gRPC reports little
// more than a closed socket, so this makes a handshake of its own.
std::string TlsCauseOf(const Endpoint& endpoint, const TlsFiles& tls) {
  constexpr absl::Duration kProbeTimeout = absl::Milliseconds(250);
  const auto probe = BlockingConnection::Open(endpoint, &tls, kProbeTimeout);
  const absl::Status status = probe.ok() ? (*probe)->Receive().status() : probe.status();
  return absl::IsUnauthenticated(status) ? std::string(status.message()) : "";
}

std::shared_ptr<grpc::Channel> MakeChannel(const ClientOptions& options, const Endpoint& endpoint,
                                           const std::shared_ptr<const TlsFiles>& tls,
                                           const std::shared_ptr<const TlsIdentity>& identity) {
  grpc::ChannelArguments arguments = Arguments(options);
  const bool is_unix = !endpoint.socket_path.empty();
  if (is_unix) {
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, endpoint.authority);
    arguments.SetSslTargetNameOverride(endpoint.authority);
  }
  KeepMutexesFromSettingErrno();
  return grpc::CreateCustomChannel(is_unix ? "unix:" + endpoint.socket_path : endpoint.authority,
                                   UsesTls(options.tls, endpoint)
                                       ? MakeTlsCredentials(tls, identity, endpoint)
                                       : grpc::InsecureChannelCredentials(),
                                   arguments);
}

}  // namespace

absl::StatusOr<std::shared_ptr<Connections>> Connections::Create(const ClientOptions& options,
                                                                 std::vector<Endpoint> endpoints) {
  std::shared_ptr<const TlsFiles> tls;
  if (std::ranges::any_of(endpoints,
                          [&](const Endpoint& each) { return UsesTls(options.tls, each); })) {
    auto made = TlsFiles::Read(options.tls);
    if (!made.ok()) return made.status();
    tls = *std::move(made);
  }
  return std::shared_ptr<Connections>(new Connections(options, std::move(endpoints), tls));
}

Connections::Connections(ClientOptions options, std::vector<Endpoint> endpoints,
                         const std::shared_ptr<const TlsFiles>& tls)
    : options_(std::move(options)),
      endpoints_(std::move(endpoints)),
      tls_(tls),
      credentials_(options_.user, options_.password, options_.auth_token) {
  for (const Endpoint& endpoint : endpoints_) routes_.push_back(MakeRoute(endpoint));
}

Connections::~Connections() {
  changes_.Shutdown();
  void* tag = nullptr;
  bool changed = false;
  while (changes_.Next(&tag, &changed)) {
  }
}

absl::StatusOr<Connection> Connections::Pick(const TimeLimit& limit) {
  size_t first = 0;
  {
    const absl::MutexLock lock(&mutex_);
    first = preferred_;
  }
  std::optional<Connection> connection = TryPick(limit);
  if (!connection) return ConnectFailure();
  if (!connection->record->NeedsProbe(BootTime()) || endpoint_count() == 1)
    return *std::move(connection);
  // If nobody responds in time, the network may just be slow.
  return PickByProbe(first, TimeLimit(std::min(limit.Left() / 4, kProbeTimeMax)))
      .value_or(*std::move(connection));
}

std::optional<Connection> Connections::PickByProbe(size_t first, const TimeLimit& limit) {
  if (const std::unique_lock dial_lock(dial_mutex_, std::try_to_lock); dial_lock) RenewChannels();
  const std::vector<Route> routes = Routes();
  std::vector<Connection> candidates;
  for (size_t i = 0; i < routes.size(); ++i) {
    const size_t position = (first + i) % routes.size();
    candidates.push_back(routes[position].ToConnection(position));
  }
  const std::optional<size_t> best = ProbeEndpoints(candidates, limit);
  if (!best) return std::nullopt;
  for (size_t i = 0; i < *best; ++i) candidates[i].record->CountFailure();
  candidates[*best].record->Trust(BootTime());
  const absl::MutexLock lock(&mutex_);
  // The learned endpoints may have changed meanwhile.
  preferred_ = candidates[*best].position % routes_.size();
  return candidates[*best];
}

std::optional<Connection> Connections::TryPick(const TimeLimit& limit) {
  Connection first;
  {
    absl::MutexLock lock(&mutex_);
    first = routes_[preferred_].ToConnection(preferred_);
  }
  if (first.channel->GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY) return first;
  first.record->Trust(BootTime());

  const TimeLimit dial_limit(options_.dial_timeout > absl::ZeroDuration()
                                 ? std::min(limit.Left(), options_.dial_timeout)
                                 : limit.Left());
  std::unique_lock dial_lock(dial_mutex_, absl::ToChronoNanoseconds(dial_limit.Left()));
  while (dial_lock.owns_lock()) {
    RenewChannels();
    const std::vector<Route> routes = Routes();
    for (size_t i = 0; i < routes.size(); ++i) {
      const size_t position = (first.position + i) % routes.size();
      const Route& route = routes[position];
      const auto state = route.channel->GetState(/*try_to_connect=*/true);
      if (state == GRPC_CHANNEL_READY) {
        absl::MutexLock lock(&mutex_);
        preferred_ = position;
        return route.ToConnection(position);
      }
      route.record->Trust(BootTime());
      Await(position, state);
    }
    if (!WaitForChange(dial_limit)) break;
  }
  return std::nullopt;
}

bool Connections::IsManaged() const {
  return tls_ != nullptr && tls_->CurrentAuthorities()->has_managed;
}

void Connections::SetLearned(const std::vector<std::string>& urls) {
  const std::lock_guard dial_lock(dial_mutex_);
  const std::vector<Route> old = Routes();
  std::vector<Route> routes = old;
  routes.resize(endpoints_.size());
  const auto address_of = [](const Route& route) { return route.endpoint.authority; };
  for (const std::string& url : urls) {
    const absl::StatusOr<Endpoint> endpoint = ParseEndpoint(url);
    if (!endpoint.ok() || !url.starts_with("https://") ||
        std::ranges::count(routes, endpoint->authority, address_of) > 0) {
      continue;
    }
    const auto known = std::ranges::find(old, endpoint->authority, address_of);
    routes.push_back(known == old.end() ? MakeRoute(*endpoint) : *known);
  }
  const absl::MutexLock lock(&mutex_);
  const auto preferred = std::ranges::find(routes, old[preferred_].channel, &Route::channel);
  preferred_ = preferred == routes.end() ? 0 : static_cast<size_t>(preferred - routes.begin());
  routes_.swap(routes);
}

std::vector<std::string> Connections::learned() const {
  const absl::MutexLock lock(&mutex_);
  std::vector<std::string> urls;
  for (size_t i = endpoints_.size(); i < routes_.size(); ++i)
    urls.push_back(routes_[i].endpoint.text);
  return urls;
}

size_t Connections::endpoint_count() const {
  const absl::MutexLock lock(&mutex_);
  return routes_.size();
}

// A channel connects when it is first asked to.
Connections::Route Connections::MakeRoute(const Endpoint& endpoint) const {
  Route route;
  route.endpoint = endpoint;
  if (UsesTls(options_.tls, endpoint)) {
    route.identity = tls_->CurrentIdentity();
    route.authorities = tls_->CurrentAuthorities();
  }
  route.channel = MakeChannel(options_, endpoint, tls_, route.identity);
  return route;
}

std::vector<Connections::Route> Connections::Routes() const {
  const absl::MutexLock lock(&mutex_);
  return routes_;
}

std::shared_ptr<grpc::Channel> Connections::ChannelAt(size_t position) const {
  const absl::MutexLock lock(&mutex_);
  return routes_[position].channel;
}

void Connections::RenewChannels() {
  if (tls_ == nullptr) return;
  const std::shared_ptr<const TlsIdentity> current = tls_->CurrentIdentity();
  const std::shared_ptr<const TlsAuthorities> authorities = tls_->CurrentAuthorities();
  const std::vector<Route> routes = Routes();
  for (size_t i = 0; i < routes.size(); ++i) {
    const Route& old = routes[i];
    if (old.identity == nullptr || (old.identity == current && old.authorities == authorities) ||
        old.channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) {
      continue;
    }
    Route route = MakeRoute(old.endpoint);
    const absl::MutexLock lock(&mutex_);
    routes_[i] = std::move(route);
  }
}

absl::Status Connections::ConnectFailure() const {
  std::vector<std::string> problems;
  std::vector<std::string> unreachable;
  for (size_t i = 0; i < endpoints_.size(); ++i) {
    const Endpoint& endpoint = endpoints_[i];
    const std::string chain = CauseOf(ChannelAt(i));
    const std::string cause(absl::StripAsciiWhitespace(chain.substr(chain.rfind(':') + 1)));
    const bool may_be_tls = UsesTls(options_.tls, endpoint) && cause != kSilent &&
                            !absl::StrContains(chain, "DNS resolution failed");
    const std::string tls_cause = may_be_tls ? TlsCauseOf(endpoint, *tls_) : "";
    if (tls_cause.empty()) {
      const bool may_need_tls = !UsesTls(options_.tls, endpoint) &&
                                (cause == "Socket closed" || cause == "Connection reset by peer");
      unreachable.push_back(
          absl::StrCat(endpoint.text, ": ", cause, may_need_tls ? kTlsAdvice : ""));
    } else {
      problems.push_back(
          absl::StrCat("TLS handshake with ", endpoint.text, " failed: ", tls_cause));
    }
  }
  if (!unreachable.empty()) {
    problems.push_back(absl::StrCat("cannot connect to ", absl::StrJoin(unreachable, ", ")));
  }
  return absl::UnavailableError(absl::StrJoin(problems, "; "));
}

void Connections::Await(size_t position, grpc_connectivity_state state) {
  if (position >= notice_pending_.size()) notice_pending_.resize(position + 1);
  if (notice_pending_[position]) return;
  notice_pending_[position] = true;
  ChannelAt(position)->NotifyOnStateChange(state, ToDeadline(TimeLimit(kNoticeTimeout)), &changes_,
                                           &notice_pending_[position]);
}

bool Connections::WaitForChange(const TimeLimit& limit) {
  void* tag = nullptr;
  bool changed = false;
  const auto next = changes_.AsyncNext(&tag, &changed, ToDeadline(limit));
  if (next != grpc::CompletionQueue::GOT_EVENT) return false;
  *static_cast<bool*>(tag) = false;
  return true;
}

void Connections::MarkFailed(const Connection& connection, const absl::Status& status) {
  if (!status.ok() && !IsEndpointFailure(status)) return;
  connection.record->CountFailure();
  absl::MutexLock lock(&mutex_);
  if (preferred_ == connection.position) preferred_ = (preferred_ + 1) % routes_.size();
}

void RequireLeader(grpc::ClientContext* context) { context->AddMetadata("hasleader", "true"); }

absl::Status ToStatus(const grpc::Status& status) {
  // The numbers of both enumerations are the wire's.
  return {static_cast<absl::StatusCode>(status.error_code()), status.error_message()};
}

absl::Status At(absl::Status status, const std::string& endpoint) {
  if (!status.ok()) status.SetPayload(kEndpointPayload, absl::Cord(endpoint));
  return status;
}

absl::Status ToStatus(const grpc::Status& status, const std::string& endpoint) {
  return At(ToStatus(status), endpoint);
}

std::string EndpointOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kEndpointPayload);
  return payload.has_value() ? std::string(*payload) : std::string();
}

gpr_timespec ToDeadline(const TimeLimit& limit) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(absl::ToInt64Nanoseconds(limit.Left()), GPR_TIMESPAN));
}

}  // namespace stele::client
