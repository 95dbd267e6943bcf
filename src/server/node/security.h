// The member's TLS, its authentication and its audit log. TLS has one layer for the ports of
// clients, one for the peer port, and one for the links.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "src/server/audit/audit_log.h"
#include "src/server/auth/auth_gate.h"
#include "src/server/auth/token_signer.h"
#include "src/server/auth/token_table.h"
#include "src/server/member/common.h"
#include "src/server/member/feature.h"
#include "src/server/peer/former_transport.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/runtime/repeating_task.h"
#include "src/server/runtime/thread_runner.h"
#include "src/server/tls/revocation_gate.h"
#include "src/server/tls/tls_layer.h"

namespace stele::server {

// It is attached before all other features, so that it hears of each change first.
class Security final : public Feature {
 public:
  explicit Security(const Common* common) : common_(*common), options_(common->options) {}

  // Certificates that the member makes itself are kept in the data directory.
  absl::Status OpenTls();
  absl::Status LoadTokenSigner();
  absl::Status OpenAudit();
  absl::Status Attach(Member* member) override;

  // On the apply thread, before the events of the same pass: whoever may not see them any more must
  // not.
  void OnApplied(const storage::ApplyOutput& output) override;
  void OnStoreReplaced() override;

  // Null: no port of clients can have TLS.
  const std::shared_ptr<TlsLayer>& client_tls() const { return client_tls_; }
  // Null: the peer port cannot.
  const std::shared_ptr<TlsLayer>& peer_tls() const { return peer_tls_; }
  // The same, but during an adoption it also accepts the former transport.
  const std::shared_ptr<StreamLayer>& peer_port() const { return peer_port_; }
  void CloseFormerTransport() { former_transport_.Close(); }
  const PeerDialer* dialer() const { return dialer_.get(); }
  AuditLog* audit_log() const { return audit_log_.get(); }           // none without the flag
  TokenSigner* token_signer() const { return token_signer_.get(); }  // none: tokens are simple
  AuthGate* gate_keeper() const { return gate_keeper_.get(); }

 private:
  void LoadRevocations();
  absl::Status AddFormerTransport(const std::shared_ptr<TlsLayer>& link_tls);

  const Common& common_;
  const Options& options_;
  Replica* replica_ = nullptr;
  const std::shared_ptr<RevocationGate> revocation_gate_ = std::make_shared<RevocationGate>();
  std::shared_ptr<TlsLayer> client_tls_;
  std::shared_ptr<TlsLayer> peer_tls_;
  std::shared_ptr<StreamLayer> peer_port_;
  FormerTransport former_transport_;
  std::unique_ptr<PeerDialer> dialer_;
  std::unique_ptr<AuditLog> audit_log_;
  std::unique_ptr<ThreadRunner> audit_thread_;
  std::unique_ptr<TokenTable> tokens_;
  std::unique_ptr<TokenSigner> token_signer_;
  std::unique_ptr<AuthGate> gate_keeper_;
  std::unique_ptr<RepeatingTask> sweep_;
};

}  // namespace stele::server
