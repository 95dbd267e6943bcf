#include "src/fleet/reboot/fleet_lock_server.h"

#include <httplib.h>
#include <openssl/ssl.h>

#include <atomic>
#include <cerrno>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/socket_address.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/reboot/host_addresses.h"

namespace stele::fleet::reboot {
namespace {

constexpr char kLockPath[] = "/v1/pre-reboot";
constexpr char kUnlockPath[] = "/v1/steady-state";
constexpr size_t kMaxBodyBytes = 8 << 10;

struct HttpOutcome {
  int status = 200;
  std::string kind = {};  // of an error
  std::string value = {};
};

struct ClientParams {
  std::string id;
  std::string group;
};

template <typename Visitor>
void Fields(Visitor& field, ClientParams& params) {
  field("id", params.id);
  field("group", params.group);
}

std::optional<ClientParams> ParseClientParams(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto found = json.find("client_params");
  ClientParams params;
  if (found == json.end() || !FromJson(*found, params).empty()) return std::nullopt;
  return params;
}

HttpOutcome OutcomeOf(const absl::Status& status, const char* failure_kind) {
  if (status.ok()) return {};
  const std::string message(status.message());
  if (absl::IsNotFound(status)) return {400, "unknown_group", message};
  return {503, failure_kind, message};
}

const char* KindOf(Refusal::Reason reason) {
  switch (reason) {
    case Refusal::Reason::kFull:
      return "failed_lock_semaphore_full";
    case Refusal::Reason::kOutsideWindow:
      return "failed_lock_outside_window";
    case Refusal::Reason::kQuorum:
      return "failed_lock_quorum";
    case Refusal::Reason::kLeadership:
      return "failed_lock_leadership";
  }
  return "failed_lock";
}

void Respond(const HttpOutcome& outcome, httplib::Response& response) {
  response.status = outcome.status;
  if (outcome.kind.empty()) return;
  response.set_content(JsonText(StringMap{{"kind", outcome.kind}, {"value", outcome.value}}) + "\n",
                       "application/json");
}

absl::Status ConfigureTls(const FleetLockOptions& options, SSL_CTX& context) {
  const auto unusable = [](const std::string& file, const char* what) {
    return absl::InvalidArgumentError(
        absl::StrCat(Quoted(file), " must be a PEM file with ", what));
  };
  SSL_CTX_set_min_proto_version(&context, TLS1_2_VERSION);
  if (SSL_CTX_use_certificate_chain_file(&context, options.cert_file.c_str()) != 1) {
    return unusable(options.cert_file, "the server's certificate");
  }
  if (SSL_CTX_use_PrivateKey_file(&context, options.key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(&context) != 1) {
    return unusable(options.key_file, "the key of the server's certificate");
  }
  if (options.trusted_ca_file.empty()) return absl::OkStatus();
  if (SSL_CTX_load_verify_file(&context, options.trusted_ca_file.c_str()) != 1) {
    return unusable(options.trusted_ca_file, "the certificates of the clients' authorities");
  }
  SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // Without a context, OpenSSL fails a verified client that tries to resume its session.
  constexpr unsigned char kSessionContext[] = "fleetlock";
  SSL_CTX_set_session_id_context(&context, kSessionContext, sizeof(kSessionContext));
  return absl::OkStatus();
}

class HttpLockServer final : public FleetLockServer {
 public:
  HttpLockServer(const RebootLock& lock, FleetLockOptions options)
      : lock_(lock), options_(std::move(options)) {}

  ~HttpLockServer() override {
    if (!thread_.joinable()) return;
    // httplib ignores a stop that comes before its loop runs.
    while (!http_->is_running() && !finished_) absl::SleepFor(absl::Milliseconds(1));
    http_->stop();
    thread_.join();
  }

  std::string url() const override { return url_; }

  absl::Status Listen() {
    const bool uses_tls =
        !(options_.cert_file + options_.key_file + options_.trusted_ca_file).empty();
    absl::Status status;
    if (uses_tls) {
      http_ = std::make_unique<httplib::SSLServer>([&](SSL_CTX& context) {
        status = ConfigureTls(options_, context);
        return status.ok();
      });
    } else {
      http_ = std::make_unique<httplib::Server>();
    }
    if (status.ok()) status = Bind(uses_tls ? "https://" : "http://");
    if (!status.ok()) return status;
    AddRoutes();
    thread_ = std::thread([this] {
      http_->listen_after_bind();
      finished_ = true;
    });
    return absl::OkStatus();
  }

 private:
  absl::Status Bind(const char* scheme) {
    const auto addresses = server::ParseSocketAddress(options_.listen);
    if (!addresses.ok() || addresses->front().family() == AF_UNIX) {
      return absl::InvalidArgumentError(absl::StrCat("cannot listen on ", Quoted(options_.listen),
                                                     "; give HOST:PORT, such as 10.0.0.1:3333"));
    }
    server::SocketAddress address = addresses->front();
    std::string host = address.ToString();
    host.resize(host.rfind(':'));
    if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
    // httplib's default, SO_REUSEPORT, would let two servers share the port unnoticed.
    http_->set_socket_options([this](int socket) {
      const int on = 1;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
      socket_ = socket;
    });
    if (!http_->bind_to_port(host, address.port())) {
      return absl::UnavailableError(absl::StrCat("cannot listen on ", address.ToString(), ": ",
                                                 std::generic_category().message(errno),
                                                 "; choose a free address of this host"));
    }
    listen(socket_, SOMAXCONN);  // httplib's backlog is 5
    getsockname(socket_, address.address(), &address.length);
    url_ = scheme + address.ToString();
    return absl::OkStatus();
  }

  void AddRoutes() {
    using Routing = httplib::Server::HandlerResponse;
    http_->set_keep_alive_max_count(1);
    // Other requests are turned away before httplib reads their bodies into memory.
    http_->set_pre_routing_handler(
        [](const httplib::Request& request, httplib::Response& response) {
          const bool known = request.path == kLockPath || request.path == kUnlockPath;
          if (known && request.method == "POST") return Routing::Unhandled;
          if (known) response.set_header("Allow", "POST");
          Respond({known ? 405 : 404, "unknown_request",
                   absl::StrCat("use POST ", kLockPath, " or POST ", kUnlockPath)},
                  response);
          return Routing::Handled;
        });
    const auto handler = [this](const httplib::Request& request, httplib::Response& response,
                                const httplib::ContentReader& read) {
      std::string body;
      const bool complete =
          !request.is_multipart_form_data() && read([&body](const char* data, size_t size) {
            return body.append(data, size).size() <= kMaxBodyBytes;
          });
      const std::optional<ClientParams> params = complete ? ParseClientParams(body) : std::nullopt;
      const HttpOutcome outcome = Handle(request, params);
      options_.log(Printable(absl::StrCat(
          request.remote_addr, " ", request.path, " ",
          params ? absl::StrCat(Quoted(params->id), " in ", Quoted(params->group)) : "-", ": ",
          outcome.kind.empty() ? "ok" : outcome.value)));
      Respond(outcome, response);
    };
    http_->Post(kLockPath, handler);
    http_->Post(kUnlockPath, handler);
  }

  HttpOutcome Handle(const httplib::Request& request,
                     const std::optional<ClientParams>& params) const {
    if (request.get_header_value("fleet-lock-protocol") != "true") {
      return {400, "missing_header", "send the header `fleet-lock-protocol: true`"};
    }
    if (!params) {
      return {400, "invalid_body", R"(send {"client_params":{"id":"ID","group":"GROUP"}})"};
    }
    absl::Status valid = ValidateHolderId(params->id);
    valid.Update(ValidateGroupName(params->group));
    if (!valid.ok()) return {400, "invalid_client_params", std::string(valid.message())};
    if (request.path == kUnlockPath) {
      return OutcomeOf(lock_.Unlock(params->group, params->id).status(), "failed_unlock");
    }
    const std::string& peer = request.remote_addr;
    const auto member = options_.members.find(params->id);
    const Claim claim = {params->id, member == options_.members.end() ? "" : member->second,
                         IsLoopbackHost(peer) ? OwnAddresses() : Words{CanonicalAddress(peer)}};
    const absl::StatusOr<std::optional<Refusal>> refusal = lock_.TryLock(params->group, claim);
    if (!refusal.ok() || !*refusal) return OutcomeOf(refusal.status(), "failed_lock");
    return {409, KindOf((*refusal)->reason), (*refusal)->message};
  }

  const RebootLock& lock_;
  const FleetLockOptions options_;
  std::unique_ptr<httplib::Server> http_;
  int socket_ = -1;  // owned by http_
  std::string url_;
  std::atomic<bool> finished_ = false;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<FleetLockServer>> FleetLockServer::Start(const RebootLock& lock,
                                                                        FleetLockOptions options) {
  auto server = std::make_unique<HttpLockServer>(lock, std::move(options));
  if (absl::Status listening = server->Listen(); !listening.ok()) return listening;
  return server;
}

}  // namespace stele::fleet::reboot
