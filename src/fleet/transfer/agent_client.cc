#include "src/fleet/transfer/agent_client.h"

#include <netinet/tcp.h>
#include <openssl/pem.h>

#include <csignal>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/endpoints.h"
#include "src/command/exit_status.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/log_ticket.h"

namespace stele::fleet {

namespace {

std::string CertificateIdOf(X509* certificate) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> pem(BIO_new(BIO_s_mem()), BIO_free);
  if (pem == nullptr || PEM_write_bio_X509(pem.get(), certificate) != 1) return "";
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(pem.get(), &text));
  return Sha256Hex({text, size});
}

}  // namespace

std::string UrlOfAgent(const FleetState& state, const std::string& host) {
  const auto stored = state.hosts.find(host);
  if (stored == state.hosts.end() || !stored->second.host) return "";
  const Host& record = *stored->second.host;
  if (record.certificate_id.empty() || !record.url.starts_with("http:")) return record.url;
  return absl::StrCat("https", record.url.substr(record.url.find(':')), "#", record.certificate_id);
}

absl::StatusOr<Ticket> WriteTicket(client::Client& client,
                                   const std::function<std::string(const std::string&)>& key_of,
                                   const std::string& value) {
  constexpr int64_t kTicketTtlSeconds = 30;
  std::string secret = NewTicketSecret();
  if (secret.empty()) return absl::InternalError("the system has no random numbers");
  STELE_TRY_ASSIGN(auto lease, client::Session::Create(client, {kTicketTtlSeconds}));
  const auto written = lease->client().Put(key_of(secret), value, lease->lease_id());
  if (!written.ok()) return written.status();
  return Ticket{std::move(secret), std::move(lease)};
}

absl::StatusOr<Ticket> TakeTicket(cli::Session& session, const std::string& job,
                                  std::string (*key_of)(const std::string&, const std::string&),
                                  const std::string& value, const std::string& purpose) {
  absl::StatusOr<Ticket> ticket =
      WriteTicket(**session.client(), std::bind_front(key_of, job), value);
  if (absl::IsPermissionDenied(ticket.status())) {
    const std::string key = key_of(job, "");
    return cli::Failure(cli::kExitError, absl::StrCat("permission denied: ", purpose,
                                                      " needs permission to write the prefix ",
                                                      key.substr(0, key.rfind('/') + 1)));
  }
  if (!ticket.ok()) return cli::CallFailure(session, ticket.status());
  return ticket;
}

absl::StatusOr<std::unique_ptr<AgentClient>> AgentClient::For(const std::string& url,
                                                              const cli::GlobalFlags& flags,
                                                              const std::string& secret) {
  if (url.empty()) return absl::UnavailableError("its agent has --http-listen off");
  const size_t hash = url.find('#');
  auto agent = std::make_unique<AgentClient>(url.substr(0, hash));
  if (hash != std::string::npos) agent->certificate_id_ = url.substr(hash + 1);
  if (!agent->http_.is_valid()) return absl::UnavailableError("its agent has an unusable URL");
  if (url.starts_with("https:")) {
    const absl::Status secured = agent->UseTls(flags);
    if (!secured.ok()) return absl::UnavailableError(secured.message());
  }
  agent->http_.set_connection_timeout(5);
  agent->http_.set_read_timeout(60);
  agent->http_.set_tcp_nodelay(true);
  agent->http_.set_bearer_token_auth(secret);
  return agent;
}

void AgentClient::DetectDeadHost() {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL would raise it for the lost connection
  http_.set_socket_options([](socket_t socket) {
    const auto set = [socket](int level, int option, int value) {
      setsockopt(socket, level, option, &value, sizeof(value));
    };
    set(SOL_SOCKET, SO_KEEPALIVE, 1);
    set(IPPROTO_TCP, TCP_KEEPIDLE, 5);
    set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
    set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
  });
}

absl::Status AgentClient::RunTransfer(const OnFrame& on_frame, const std::string& path) {
  int code = 0;
  std::string pending;
  std::optional<absl::Status> outcome;
  const auto on_head = [&code](const httplib::Response& head) { return (code = head.status) != 0; };
  const auto on_data = [&](const char* data, size_t size) {
    pending.append(data, size);
    if (code != 200) return pending.size() < kMaxExecBody;
    while (const auto frame = outcome ? std::nullopt : TakeFrame(pending)) {
      if (frame->first == FrameKind::kExitCode) {
        outcome = absl::OkStatus();
      } else if (frame->first == FrameKind::kFailure) {
        outcome = absl::UnknownError(frame->second);
      } else if (absl::Status taken = on_frame(frame->first, frame->second); !taken.ok()) {
        outcome = taken;
      }
    }
    return !outcome;
  };
  http_.set_read_timeout(15L * 60);  // an agent says nothing while it syncs a file system
  const httplib::Result result = http_.Get(path, on_head, on_data);
  if (outcome) return *outcome;
  if (code == 0) return Failure(result.error());
  return absl::UnavailableError(code == 200 ? "the connection was lost"
                                            : absl::StripAsciiWhitespace(pending));
}

absl::Status AgentClient::Failure(httplib::Error error) const {
  const std::string cause =
      verdict_.ok() ? httplib::to_string(error) : std::string(verdict_.message());
  return absl::UnavailableError(absl::StrCat("cannot read from ", url_, " (", cause, ")"));
}

absl::Status AgentClient::UseTls(const cli::GlobalFlags& flags) {
  STELE_TRY_ASSIGN(const client::Endpoint endpoint, client::ParseEndpoint(url_));
  STELE_TRY_ASSIGN(files_, client::TlsFiles::Read({.ca_file = flags.cacert,
                                                   .certificate_file = "",
                                                   .key_file = "",
                                                   .skip_verify = flags.insecure_skip_tls_verify ||
                                                                  !certificate_id_.empty()}));
  host_ = endpoint.Host();
  http_.enable_server_certificate_verification(false);
  SSL_CTX_set_verify(http_.ssl_context(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(http_.ssl_context(), Verify, this);
  return absl::OkStatus();
}

int AgentClient::Verify(X509_STORE_CTX* context, void* data) {
  auto& self = *static_cast<AgentClient*>(data);
  if (self.certificate_id_.empty()) {
    self.verdict_ = self.files_->VerifyServer(X509_STORE_CTX_get0_untrusted(context), self.host_);
  } else if (self.certificate_id_ != CertificateIdOf(X509_STORE_CTX_get0_cert(context))) {
    self.verdict_ =
        absl::UnauthenticatedError("its certificate is not the one in the host's record");
  }
  if (!self.verdict_.ok()) X509_STORE_CTX_set_error(context, X509_V_ERR_CERT_REJECTED);
  return self.verdict_.ok() ? 1 : 0;
}

}  // namespace stele::fleet
