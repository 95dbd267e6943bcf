#include "src/fleet/transfer/agent_client.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/pem.h>
#include <sys/socket.h>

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

int ProbeWhileSilent(void* /*data*/, curl_socket_t socket, curlsocktype /*purpose*/) {
  const auto set = [socket](int level, int option, int value) {
    setsockopt(socket, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 5);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
  return CURL_SOCKOPT_OK;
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
  std::unique_ptr<AgentClient> agent(new AgentClient);
  agent->url_ = url.substr(0, hash);
  agent->secret_ = secret;
  if (hash != std::string::npos) agent->certificate_id_ = url.substr(hash + 1);
  const absl::StatusOr<client::Endpoint> endpoint = client::ParseEndpoint(agent->url_);
  if (!endpoint.ok()) return absl::UnavailableError("its agent has an unusable URL");
  agent->host_ = endpoint->Host();
  auto http = curl::Client::Create();
  if (!http.ok()) return absl::UnavailableError(http.status().message());
  agent->http_ = *std::move(http);
  if (!url.starts_with("https:")) return agent;
  const auto files = client::TlsFiles::Read(
      {.ca_file = flags.cacert,
       .certificate_file = "",
       .key_file = "",
       .skip_verify = flags.insecure_skip_tls_verify || !agent->certificate_id_.empty()});
  if (!files.ok()) return absl::UnavailableError(files.status().message());
  agent->files_ = *files;
  return agent;
}

absl::StatusOr<std::string> AgentClient::Call(const AgentCall& call) {
  constexpr size_t kMaxResponse = 64 << 20;
  curl::Request request = {.url = url_ + call.path,
                           .headers = {"Authorization: Bearer " + secret_},
                           .stall = call.silence};
  http_->Set(CURLOPT_PROXY, "");
  http_->Set(CURLOPT_CONNECTTIMEOUT, 5L);
  http_->Set(CURLOPT_FORBID_REUSE, 1L);  // an agent takes one request on each connection
  if (detects_dead_host_) http_->Set(CURLOPT_SOCKOPTFUNCTION, ProbeWhileSilent);
  if (call.body) {
    request.headers.emplace_back("Content-Type: application/octet-stream");
    request.headers.emplace_back("Expect:");
    http_->Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(call.body->size()));
    http_->Set(CURLOPT_POSTFIELDS, call.body->empty() ? "" : call.body->data());
  }
  absl::Status verdict;
  if (files_ != nullptr) {
    request.verify_server = [&](X509_STORE_CTX* context) {
      verdict = Verify(context);
      return verdict.ok();
    };
  }
  std::string response;
  bool was_ended = false;
  request.on_data = [&](std::string_view bytes) {
    if (!call.on_data || http_->HttpStatus() != 200) {
      return response.append(bytes).size() <= kMaxResponse;
    }
    was_ended = !call.on_data(bytes);
    return !was_ended;
  };
  request.on_tick = [this] { return !is_cancelled_; };
  const curl::Outcome outcome = http_->Perform(std::move(request));
  if (outcome.code != CURLE_OK && !was_ended) {
    return absl::UnavailableError(
        absl::StrCat("cannot read from ", url_, " (",
                     verdict.ok() ? outcome.summary : std::string(verdict.message()), ")"));
  }
  if (outcome.http_status == 200) return response;
  absl::StripAsciiWhitespace(&response);
  if (response.empty()) response = absl::StrCat("HTTP status ", outcome.http_status);
  return outcome.http_status == 404 ? absl::NotFoundError(response) : absl::UnknownError(response);
}

absl::StatusOr<std::string> AgentClient::CallForFrames(AgentCall call, const OnFrame& on_frame) {
  bool has_begun = false;
  std::string pending;
  std::optional<absl::StatusOr<std::string>> outcome;
  call.on_data = [&](std::string_view bytes) {
    has_begun = true;
    pending += bytes;
    while (const auto frame = outcome ? std::nullopt : TakeFrame(pending)) {
      if (frame->first == FrameKind::kExitCode) {
        outcome = frame->second;
      } else if (frame->first == FrameKind::kFailure) {
        outcome = absl::UnknownError(frame->second);
      } else if (absl::Status taken = on_frame(frame->first, frame->second); !taken.ok()) {
        outcome = taken;
      }
    }
    return !outcome;
  };
  const absl::Status called = Call(call).status();
  if (outcome) return *outcome;
  return called.ok() || has_begun ? absl::AbortedError("the connection was lost") : called;
}

absl::Status AgentClient::RunTransfer(const OnFrame& on_frame, const std::string& path) {
  return CallForFrames({.path = path, .silence = kLongAgentSilence}, on_frame).status();
}

void AgentClient::DetectDeadHost() {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL would raise it for the lost connection
  detects_dead_host_ = true;
}

absl::Status AgentClient::Verify(X509_STORE_CTX* context) const {
  if (certificate_id_.empty()) {
    return files_->VerifyServer(X509_STORE_CTX_get0_untrusted(context), host_);
  }
  if (certificate_id_ == CertificateIdOf(X509_STORE_CTX_get0_cert(context))) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError("its certificate is not the one in the host's record");
}

}  // namespace stele::fleet
