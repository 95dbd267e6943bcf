#include "src/stele/fleet/agent_client.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/client/endpoints.h"
#include "src/command/exit_status.h"
#include "src/fleet/model/log_ticket.h"

namespace stele::fleet {

absl::StatusOr<Ticket> TakeTicket(cli::Session& session, const std::string& job,
                                  std::string (*key_of)(const std::string&, const std::string&),
                                  const std::string& value, const std::string& purpose) {
  constexpr int64_t kTicketTtlSeconds = 30;
  std::string secret = NewTicketSecret();
  if (secret.empty()) return cli::Failure(cli::kExitError, "the system has no random numbers");
  auto lease = client::Session::Create(**session.client(), {kTicketTtlSeconds});
  if (!lease.ok()) return cli::CallFailure(session, lease.status());
  const std::string key = key_of(job, secret);
  const auto written = (*lease)->client().Put(key, value, (*lease)->lease_id());
  if (absl::IsPermissionDenied(written.status())) {
    return cli::Failure(cli::kExitError, absl::StrCat("permission denied: ", purpose,
                                                      " needs permission to write the prefix ",
                                                      key.substr(0, key.rfind('/') + 1)));
  }
  if (!written.ok()) return cli::CallFailure(session, written.status());
  return Ticket{std::move(secret), *std::move(lease)};
}

absl::StatusOr<std::unique_ptr<AgentClient>> AgentClient::For(const std::string& url,
                                                              const cli::GlobalFlags& flags,
                                                              const std::string& secret) {
  if (url.empty()) return absl::UnavailableError("its agent has --http-listen off");
  auto agent = std::make_unique<AgentClient>(url);
  if (!agent->http_.is_valid()) return absl::UnavailableError("its agent has an unusable URL");
  if (url.starts_with("https:")) {
    const absl::Status secured = agent->UseTls(flags);
    if (!secured.ok()) return absl::UnavailableError(secured.message());
  }
  agent->http_.set_connection_timeout(5);
  agent->http_.set_read_timeout(60);
  agent->http_.set_bearer_token_auth(secret);
  return agent;
}

absl::Status AgentClient::Failure(httplib::Error error) const {
  const std::string cause =
      verdict_.ok() ? httplib::to_string(error) : std::string(verdict_.message());
  return absl::UnavailableError(absl::StrCat("cannot read from ", url_, " (", cause, ")"));
}

absl::Status AgentClient::UseTls(const cli::GlobalFlags& flags) {
  const absl::StatusOr<client::Endpoint> endpoint = client::ParseEndpoint(url_);
  if (!endpoint.ok()) return endpoint.status();
  const auto files = client::TlsFiles::Read({.ca_file = flags.cacert,
                                             .certificate_file = "",
                                             .key_file = "",
                                             .skip_verify = flags.insecure_skip_tls_verify});
  if (!files.ok()) return files.status();
  files_ = *files;
  host_ = endpoint->Host();
  http_.enable_server_certificate_verification(false);
  SSL_CTX_set_verify(http_.ssl_context(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(http_.ssl_context(), Verify, this);
  return absl::OkStatus();
}

int AgentClient::Verify(X509_STORE_CTX* context, void* data) {
  auto& self = *static_cast<AgentClient*>(data);
  self.verdict_ = self.files_->VerifyServer(X509_STORE_CTX_get0_untrusted(context), self.host_);
  if (!self.verdict_.ok()) X509_STORE_CTX_set_error(context, X509_V_ERR_CERT_REJECTED);
  return self.verdict_.ok() ? 1 : 0;
}

}  // namespace stele::fleet
