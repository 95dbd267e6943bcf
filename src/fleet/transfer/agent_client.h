// Calls to an agent's HTTP server, with a ticket from the store (model/log_ticket.h).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/base/curl/client.h"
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

struct AgentCall {
  std::string path;
  std::optional<std::string_view> body = {};  // makes it a POST
  absl::Duration silence = absl::Minutes(1);  // after which it fails; zero: never
  // Gets the response in pieces if its status is 200. False ends the call without an error.
  std::function<bool(std::string_view)> on_data = {};
};

// An agent says nothing while it pulls an image, checks a layer or syncs a file system.
inline constexpr absl::Duration kLongAgentSilence = absl::Minutes(15);

// Makes one call at a time. Only Cancel is thread-safe.
class AgentClient {
 public:
  // Errors are Unavailable.
  static absl::StatusOr<std::unique_ptr<AgentClient>> For(const std::string& url,
                                                          const cli::GlobalFlags& flags,
                                                          const std::string& secret);

  // Returns the response, unless `on_data` took it. The agent's refusal is NotFound for the status
  // 404, and Unknown for any other. Unavailable: there was no response, or only a part of it.
  absl::StatusOr<std::string> Call(const AgentCall& call);
  // The response is a series of frames that ends with kExitCode or kFailure. Returns the text of
  // kExitCode, and `on_frame` gets the others. Its error ends the call. Aborted: the frames ended
  // early.
  using OnFrame = std::function<absl::Status(FrameKind, const std::string&)>;
  absl::StatusOr<std::string> CallForFrames(AgentCall call, const OnFrame& on_frame);
  // Has the agent do what the ticket's Transfer says.
  absl::Status RunTransfer(const OnFrame& on_frame, const std::string& path = "/v1/transfer");

  // For `on_data`. Negative if the agent does not tell.
  int64_t ContentLength() const { return http_->ContentLength(); }
  // Calls then fail if the host's kernel is silent for 20 s, however long the agent may take.
  // The process ignores SIGPIPE from then on.
  void DetectDeadHost();
  // Fails the running call within about a second, and all later ones.
  void Cancel() { is_cancelled_ = true; }

 private:
  AgentClient() = default;
  // Verifies an agent's certificate like a member's. libcurl would accept a common name.
  absl::Status Verify(X509_STORE_CTX* context) const;

  std::unique_ptr<curl::Client> http_;
  std::string url_;
  std::string secret_;
  std::shared_ptr<const client::TlsFiles> files_;  // null without TLS
  std::string host_;
  std::string certificate_id_;
  bool detects_dead_host_ = false;
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace stele::fleet
