#include "src/server/node/listeners.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/server/flags/cgroup.h"
#include "src/server/front/listener.h"
#include "src/server/front/loop_choice.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/runtime/open_files.h"
#include "src/server/runtime/slow_requests.h"

namespace stele::server {
namespace {

// What a port says that speaks gRPC only.
class NoRoutes final : public HttpRoutes {
 public:
  void Handle(const HttpRequest& /*request*/, HttpRespond respond) override {
    HttpResponse response;
    response.status = 404;
    response.body = "404 page not found\n";
    respond(std::move(response));
  }
};

// For ports that speak HTTP only.
const MethodTable& NoMethods() {
  static const MethodRows none;
  return none;
}

// Where to listen, with TLS where the URLs say so.
void ListenOn(const std::vector<std::string>& urls, std::shared_ptr<StreamLayer> tls,
              FrontOptions* front) {
  std::set<std::string> plain;
  std::set<std::string> secure;
  for (const std::string& text : urls) {
    absl::StatusOr<Url> url = ParseUrl(text);
    STELE_CHECK(url.ok());
    (url->tls ? secure : plain).insert(url->HostPort());
  }
  std::ranges::set_difference(plain, secure, std::back_inserter(front->listen_addresses));
  std::ranges::set_difference(secure, plain, std::back_inserter(front->tls_listen_addresses));
  std::ranges::set_intersection(plain, secure, std::back_inserter(front->mixed_listen_addresses));
  front->tls = std::move(tls);
}

FrontOptions ClientFrontOptions(const Common& common, const std::vector<std::string>& urls,
                                std::shared_ptr<TlsLayer> tls) {
  const Options& options = common.options;
  const ResourceLimits& limits = common.resource_limits;
  const auto or_never = [](absl::Duration duration) {
    return duration == absl::ZeroDuration() ? absl::InfiniteDuration() : duration;
  };
  FrontOptions front;
  ListenOn(urls, std::move(tls), &front);
  front.hits = common.limit_hits;
  front.max_connections = SIZE_MAX;
  front.max_receive_message_bytes = MaxReceiveMessageBytes(options);
  front.max_concurrent_streams = static_cast<std::uint32_t>(options.max_concurrent_streams);
  front.max_open_calls = limits.open_calls;
  front.light_open_calls = limits.light_calls;
  front.max_silent_calls = limits.silent_calls;
  front.max_partial_request_bytes = limits.unfinished_bytes;
  front.keepalive_min_client_interval = options.grpc_keepalive_min_time;
  front.max_header_list_bytes = limits.header_bytes;
  front.handshake_timeout = or_never(options.handshake_timeout);
  front.header_timeout = or_never(options.header_timeout);
  front.receive_stall_timeout = or_never(options.stall_timeout);
  front.write_stall_timeout = or_never(options.stall_timeout);
  front.closes_for_stream_resets = false;
  if (options.stream_reset_rate != 0) {
    front.stream_reset_per_second = options.stream_reset_rate;
    front.stream_reset_burst = 5 * options.stream_reset_rate;
  }
  front.closes_for_control_frames = false;
  if (options.control_frame_rate != 0) {
    front.control_frame_per_second = options.control_frame_rate;
    front.control_frame_burst = 10 * options.control_frame_rate;
  }
  front.keepalive_interval = or_never(options.grpc_keepalive_interval);
  front.keepalive_timeout = or_never(options.grpc_keepalive_timeout);
  front.slow_call_after = SlowAfter(options);
  front.on_slow_call = [](const SlowCall& call) {
    WarnOfSlow({{absl::StrCat(call.path, " of ", call.peer, ", which ended with ",
                              absl::StatusCodeToString(call.code), ","),
                 call.took,
                 {}}});
  };
  return front;
}

}  // namespace

absl::Status CheckAddresses(const Options& options) {
  const std::pair<const char*, const std::vector<std::string>*> flags[] = {
      {"--listen-peer-urls: ", &options.listen_peer_urls},
      {"--listen-metrics-urls: ", &options.listen_metrics_urls},
      {"--listen-client-http-urls: ", &options.listen_client_http_urls},
      {"--listen-client-urls: ", &options.listen_client_urls}};
  EventLoop loop("addresses");
  for (const auto& [flag, urls] : flags) {
    for (const std::string& text : *urls) {
      const absl::StatusOr<Url> url = ParseUrl(text);
      STELE_CHECK(url.ok());
      const auto listener = Listener::Bind(
          &loop, url->HostPort(), [] { return false; }, [](int /*fd*/, const std::string&) {});
      if (!listener.ok()) return Prefix(flag, listener.status());
    }
  }
  return absl::OkStatus();
}

HttpRoutes* NoHttpRoutes() {
  static NoRoutes no_routes;
  return &no_routes;
}

FrontOptions PeerFrontOptions(const Options& options, std::shared_ptr<StreamLayer> tls) {
  FrontOptions peer;
  peer.max_connections = ShareConnections(OpenFileLimit()).peers;
  ListenOn(options.listen_peer_urls, std::move(tls), &peer);
  peer.max_running_calls = std::numeric_limits<std::size_t>::max();  // members wait for each other
  peer.max_receive_message_bytes = MaxPeerMessageBytes(options);
  // Other members send what clients were allowed to, and nobody else gets in here.
  peer.max_partial_request_bytes = std::numeric_limits<std::size_t>::max();
  peer.memory = std::make_shared<AnswerMemory>(std::numeric_limits<std::size_t>::max());
  peer.receive_stall_timeout = absl::InfiniteDuration();
  // A member that hangs keeps its connections open, and what it began here with them.
  peer.keepalive_interval = absl::Seconds(10);
  peer.keepalive_timeout = absl::Seconds(5);
  return peer;
}

void Listeners::ServeHttp(FrontOptions* front) const {
  front->service = services_.gateway();
  front->access = {.cors_origins = options_.cors, .hosts = options_.host_whitelist};
  // No origin given: the sample configuration of etcd says so and means all.
  if (front->access.cors_origins.empty()) front->access.cors_origins = {"*"};
}

Listeners::Listeners(const Common* common, const Security* security, const ClientServices* services,
                     std::function<absl::Duration()> commit_time)
    : common_(*common),
      options_(common->options),
      security_(*security),
      services_(*services),
      commit_time_(std::move(commit_time)),
      budget_(std::make_shared<ClientBudget>(common->resource_limits.connections,
                                             common->resource_limits.reserved_connections,
                                             common->resource_limits.connections_cause)) {}

// The client ports look at each other's loops.
Listeners::~Listeners() {
  if (client_front_ != nullptr) client_front_->Stop();
  if (http_front_ != nullptr) http_front_->Stop();
}

FrontOptions Listeners::ClientPort(const std::vector<std::string>& urls) const {
  FrontOptions front = ClientFrontOptions(common_, urls, security_.client_tls());
  front.loops = LoopsForCores(UsableCores());
  front.budget = budget_;
  front.memory = common_.answer_memory;
  if (options_.max_running_calls != 0) {
    front.max_running_calls = options_.max_running_calls;
  } else {
    front.current_running_calls = [this] { return RunningCallsFor(commit_time_()); };
  }
  return front;
}

absl::Status Listeners::BindFronts(const MethodRows* peer_methods) {
  peer_front_ = std::make_unique<Front>(PeerFrontOptions(options_, security_.peer_port()));
  FrontOptions client = ClientPort(options_.listen_client_urls);
  if (options_.listen_client_http_urls.empty()) ServeHttp(&client);
  client_front_ = std::make_unique<Front>(std::move(client));
  absl::Status status =
      Prefix("--listen-peer-urls: ", peer_front_->Bind(peer_methods, services_.public_http()));
  if (status.ok() && !options_.listen_metrics_urls.empty()) {
    FrontOptions metrics =
        ClientFrontOptions(common_, options_.listen_metrics_urls, security_.client_tls());
    metrics.max_connections = ShareConnections(OpenFileLimit()).metrics;
    metrics.memory = std::make_shared<AnswerMemory>(common_.resource_limits.memory_bytes / 4);
    metrics_front_ = std::make_unique<Front>(std::move(metrics));
    status =
        Prefix("--listen-metrics-urls: ", metrics_front_->Bind(&NoMethods(), services_.http()));
  }
  if (status.ok() && !options_.listen_client_http_urls.empty()) {
    FrontOptions http = ClientPort(options_.listen_client_http_urls);
    ServeHttp(&http);
    http_front_ = std::make_unique<Front>(std::move(http));
    status = Prefix("--listen-client-http-urls: ",
                    http_front_->Bind(&NoMethods(), services_.public_http()));
  }
  if (!status.ok()) return status;
  HttpRoutes* routes = http_front_ == nullptr ? services_.public_http() : NoHttpRoutes();
  status = Prefix("--listen-client-urls: ", client_front_->Bind(services_.methods(), routes));
  // Only now: who cannot start says in one line why.
  if (status.ok()) {
    const ResourceLimits& limits = common_.resource_limits;
    spdlog::info("clients may use {} MiB of memory, and {} allows {} connections",
                 limits.memory_bytes >> 20U, limits.connections_cause, limits.connections);
  }
  return status;
}

absl::Status Listeners::ServePeers() {
  absl::Status status = Prefix("--listen-peer-urls: ", peer_front_->Serve());
  if (!status.ok() || metrics_front_ == nullptr) return status;
  return Prefix("--listen-metrics-urls: ", metrics_front_->Serve());
}

absl::Status Listeners::ServeClients() {
  if (http_front_ != nullptr) {
    STELE_TRY(Prefix("--listen-client-http-urls: ", http_front_->Serve()));
  }
  return Prefix("--listen-client-urls: ", client_front_->Serve());
}

void Listeners::CloseClientPorts(absl::Duration patience) {
  if (client_front_ != nullptr) client_front_->GracefulStop(patience);
  if (http_front_ != nullptr) http_front_->GracefulStop(patience);
}

void Listeners::CloseOtherPorts() {
  if (metrics_front_ != nullptr) metrics_front_->Stop();
  if (peer_front_ != nullptr) peer_front_->Stop();
}

}  // namespace stele::server
