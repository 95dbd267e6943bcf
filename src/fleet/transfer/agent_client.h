// Calls to an agent's HTTP server, with a ticket from the store (model/log_ticket.h).
#pragma once

#include <httplib.h>

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/client/session.h"
#include "src/client/tls_files.h"
#include "src/command/session.h"
#include "src/fleet/model/exec.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet {

// It is valid while it exists.
struct Ticket {
  std::string secret;
  std::unique_ptr<client::Session> lease;
};

// `key_of` gets the secret.
absl::StatusOr<Ticket> WriteTicket(client::Client& client,
                                   const std::function<std::string(const std::string&)>& key_of,
                                   const std::string& value);

// The same with the errors of a command. `key_of` is LogTicketKey or ExecTicketKey, and `purpose`
// is for the error.
absl::StatusOr<Ticket> TakeTicket(cli::Session& session, const std::string& job,
                                  std::string (*key_of)(const std::string&, const std::string&),
                                  const std::string& value, const std::string& purpose);

// Empty if the host is down, or its agent serves no HTTP. If the agent has a certificate of its own
// making, the URL is https, and has the certificate's ID after a `#`.
std::string UrlOfAgent(const FleetState& state, const std::string& host);

class AgentClient {
 public:
  // Errors are Unavailable.
  static absl::StatusOr<std::unique_ptr<AgentClient>> For(const std::string& url,
                                                          const cli::GlobalFlags& flags,
                                                          const std::string& secret);

  explicit AgentClient(const std::string& url) : url_(url), http_(url) {}

  httplib::Client& http() { return http_; }
  // Calls then fail if the host's kernel is silent for 20 s, however long the agent may take.
  // The process ignores SIGPIPE from then on.
  void DetectDeadHost();
  // Has the agent do what the ticket's Transfer says. The response is a series of frames that ends
  // with kExitCode or kFailure, and `on_frame` gets the others. Its error ends the call.
  using OnFrame = std::function<absl::Status(FrameKind, const std::string&)>;
  absl::Status RunTransfer(const OnFrame& on_frame, const std::string& path = "/v1/transfer");
  // For a call that had no answer.
  absl::Status Failure(httplib::Error error) const;

 private:
  // Verifies an agent's certificate like a member's. httplib would accept a common name.
  absl::Status UseTls(const cli::GlobalFlags& flags);
  static int Verify(X509_STORE_CTX* context, void* data);

  const std::string url_;
  std::shared_ptr<const client::TlsFiles> files_;
  std::string host_;
  std::string certificate_id_;
  absl::Status verdict_;
  httplib::Client http_;
};

}  // namespace stele::fleet
