// Whether the other side's certificate is good: its chain, whether it was taken back, the names it
// must carry. The same rules for whoever connects and whoever is connected to.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "src/base/certificate_chain.h"
#include "src/base/openssl_types.h"
#include "src/server/tls/peer_certificates.h"
#include "src/server/tls/revocation_gate.h"

namespace stele::server {

struct TrustRules {
  // Of certificates that were taken back, by whoever issued them. A certificate is refused when a
  // list of its issuer names it. An issuer without a list, or with one whose time has passed, takes
  // nothing (more) back.
  std::vector<RevocationListPtr> revocations;
  // One is enough; empty: any.
  std::vector<std::string> common_names;
  std::vector<std::string> host_names;
  bool checks_address = false;
  Strictness strictness = Strictness::kAsGo;
  bool is_for_peers = false;
  std::shared_ptr<RevocationGate> revocation_gate;      // may be null
  std::shared_ptr<PeerCertificates> peer_certificates;  // may be null
  bool reports_leniency = false;                        // to `peer_certificates`
};

// What is known of one connection when the certificate comes.
struct TrustQuestion {
  std::string address;    // "10.0.0.1:4711", for TrustRules::checks_address
  std::string complaint;  // set when the rules, not the chain, said no
  int fd = -1;
  // Set during the handshake if the certificate is one that the cluster can revoke.
  std::unique_ptr<RevocationGate::Entry> entry = nullptr;
  std::shared_ptr<PeerCertificates::Connection> peer = nullptr;  // likewise, for a member's
};

// Lets `context` judge certificates by `rules`, which outlive it, after the chain itself.
void SetTrustRules(SSL_CTX* context, const TrustRules* rules);
// The question of a connection; outlives it.
void SetTrustQuestion(SSL* ssl, TrustQuestion* question);

// When it expires; never, if it is null.
absl::Time EndOf(const X509* certificate);

// Whether the certificate is for `host`, a name or an IP address. kLenient accepts a wildcard for
// a part of a label.
bool IsCertificateFor(X509* certificate, const std::string& host,
                      Strictness strictness = Strictness::kAsGo);

}  // namespace stele::server
