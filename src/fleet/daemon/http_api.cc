#include "src/fleet/daemon/http_api.h"

#include <httplib.h>

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/runtime/threads.h"

namespace stele::fleet {
namespace {

constexpr int kMaxLogStreams = 256;
constexpr size_t kMaxConnections = kMaxLogStreams + 32;

class ConnectionThreads final : public httplib::TaskQueue {
 public:
  void enqueue(std::function<void()> task) override { workers_.Submit(std::move(task)); }
  void shutdown() override {}

 private:
  Workers workers_{kMaxConnections};
};

void Answer(httplib::Response& response, int code, const std::string& text) {
  response.status = code;
  response.set_content(text + "\n", "text/plain; charset=utf-8");
}

}  // namespace

HttpApi::HttpApi(client::Client& client, const Catalog& catalog, const DockerEngine& docker)
    : client_(client), catalog_(catalog), docker_(docker) {}

HttpApi::~HttpApi() {
  if (!thread_.joinable()) return;
  while (!server_->is_running()) std::this_thread::yield();
  server_->stop();
  thread_.join();
}

absl::StatusOr<int> HttpApi::Listen(const std::string& address, int port,
                                    const std::string& cert_file, const std::string& key_file) {
  server_ = cert_file.empty()
                ? std::make_unique<httplib::Server>()
                : std::make_unique<httplib::SSLServer>(cert_file.c_str(), key_file.c_str());
  if (!server_->is_valid()) {
    return absl::InvalidArgumentError(absl::StrCat("cannot load ", cert_file, " and ", key_file,
                                                   "; they must be a certificate and its key"));
  }
  server_->new_task_queue = [] { return new ConnectionThreads(); };
  server_->set_payload_max_length(0);
  // The library's default, SO_REUSEPORT, would let two agents share the port.
  server_->set_socket_options([](int socket) {
    const int yes = 1;
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  });
  server_->set_default_headers({{"X-Content-Type-Options", "nosniff"}});
  // Before the library reads a body, or matches the path with regular expressions.
  server_->set_pre_routing_handler([this](const auto& request, auto& response) {
    if (request.method != "GET" && request.method != "HEAD") {
      Answer(response, 405, "only GET is served");
    } else if (request.path == "/health") {
      Answer(response, is_healthy_ ? 200 : 503, is_healthy_ ? "ok" : "see the agent's log");
    } else if (request.path == "/v1/targets") {
      ServeTargets(request, response);
    } else if (request.path == "/v1/logs") {
      ServeLogs(request, response);
    } else {
      Answer(response, 404, "the paths are /health, /v1/targets and /v1/logs");
    }
    return httplib::Server::HandlerResponse::Handled;
  });
  const int bound = port == 0                              ? server_->bind_to_any_port(address)
                    : server_->bind_to_port(address, port) ? port
                                                           : -1;
  if (bound < 0) {
    return absl::UnavailableError(absl::StrCat("cannot listen on ", HostAndPort(address, port),
                                               "; choose another address with --http-listen"));
  }
  thread_ = std::thread([this] { server_->listen_after_bind(); });
  return bound;
}

void HttpApi::ServeTargets(const httplib::Request& request, httplib::Response& response) const {
  // Prometheus keeps its last list after an error, and would drop it for an empty one.
  if (!catalog_.loaded()) return Answer(response, 503, "the store has not answered yet");
  response.status = 200;
  response.set_content(PrometheusTargets(catalog_, request.get_param_value("service")),
                       "application/json");
}

void HttpApi::ServeLogs(const httplib::Request& request, httplib::Response& response) {
  const std::string job = request.get_param_value("job");
  const std::string instance = request.get_param_value("instance");
  const std::string header = request.get_header_value("Authorization");
  absl::string_view secret = header;
  if (!absl::ConsumePrefix(&secret, "Bearer ") || !ValidateJobName(job).ok()) {
    return Answer(response, 401, "read logs with `stele fleet logs`");
  }
  const absl::StatusOr<Entry> ticket = ReadEntry(client_, LogTicketKey(job, std::string(secret)));
  if (!ticket.ok()) return Answer(response, 503, "the agent cannot ask the store for permission");
  if (!ticket->value) return Answer(response, 403, "the ticket is not valid for this job");
  if (const absl::Status owned = docker_.CheckOwner(instance, job); !owned.ok()) {
    return Answer(response, absl::IsNotFound(owned) ? 404 : 503, std::string(owned.message()));
  }
  int64_t tail = -1;
  if (!absl::SimpleAtoi(request.get_param_value("tail"), &tail)) tail = -1;
  const bool follow = request.get_param_value("follow") == "1";
  if (++log_streams_ > kMaxLogStreams) {
    --log_streams_;
    return Answer(response, 429, "too many logs are being read on this host");
  }
  response.status = 200;
  response.set_chunked_content_provider(
      "application/octet-stream",
      [this, instance, tail, follow](size_t /*offset*/, httplib::DataSink& sink) {
        const absl::Status end = docker_.Logs(instance, tail, follow, [&](std::string_view data) {
          return data.empty() ? sink.is_writable() : sink.write(data.data(), data.size());
        });
        if (end.ok()) sink.done();
        return end.ok();
      },
      [this](bool /*success*/) { --log_streams_; });
}

}  // namespace stele::fleet
