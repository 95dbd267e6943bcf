// The records of HTTPS, decoded. They are below kNetworkPrefix, so every agent has a copy of them.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "src/command/records/store.h"
#include "src/fleet/model/network.h"

namespace stele::fleet {

inline constexpr char kTlsPrefix[] = "/stele/fleet/network/tls/";
inline constexpr char kTlsSettingsKey[] = "/stele/fleet/network/tls/settings";
inline constexpr char kAcmeAccountKey[] = "/stele/fleet/network/tls/account";
inline constexpr char kCertificatesPrefix[] = "/stele/fleet/network/tls/certificates/";
inline constexpr char kOrdersPrefix[] = "/stele/fleet/network/tls/orders/";
// A command writes it after its changes, so that even a removal has a revision to wait for.
inline constexpr char kTlsChangeKey[] = "/stele/fleet/network/tls/changed";

struct TlsSettings {
  std::string acme = {};  // the URL of the CA's directory; empty: nothing is ordered
  std::string email = {};
  std::string acme_ca = {};  // PEM, if the system's CAs do not verify that URL
  std::string key_id = {};   // of the secret key that encrypts what is ordered
  Strings trusted_proxies = {};
  bool proxy_protocol = false;  // they begin each connection with its header

  bool operator==(const TlsSettings&) const = default;
};

// A private key in PEM, encrypted with the fleet's secret key, in Base64.
struct SealedKey {
  std::string data = {};
  std::string key_id = {};

  bool operator==(const SealedKey&) const = default;
};

struct Certificate {
  std::string chain = {};  // PEM
  SealedKey key = {};
  std::string acme = {};  // where it was ordered; empty if an operator has added it
  absl::Time not_before = absl::UnixEpoch();
  absl::Time not_after = absl::UnixEpoch();
  int64_t mod_revision = 0;
  absl::Time renew_at = absl::InfiniteFuture();  // if the CA has asked for an early renewal
};

// Exists from the first attempt to get a certificate until one succeeds. All hosts answer the CA's
// challenges for the domain meanwhile.
struct Order {
  std::string host = {};        // that of the last attempt
  std::string thumbprint = {};  // of the account's key
  int64_t attempts = 0;
  bool is_running = false;
  std::string problem = {};  // of the last attempt that failed
  // From this write to the next attempt, and the same by the writer's clock.
  absl::Duration pause = absl::ZeroDuration();
  absl::Time retry_at = absl::UnixEpoch();
  int64_t mod_revision = 0;
};

struct TlsRecords {
  std::optional<TlsSettings> settings = {};
  std::map<std::string, Certificate> certificates = {};  // by name, which may start with `*.`
  std::map<std::string, Order> orders = {};
  std::map<std::string, int64_t> revisions = {};  // of all keys, even malformed ones

  // For a key below kTlsPrefix. A malformed record is left out.
  absl::Status Apply(const Entry& entry);

  int64_t RevisionOf(const std::string& key) const;
  int64_t LastRevision() const;
  // The keys of the settings and of the added certificates, without kTlsPrefix.
  Strings OperatorsRecords() const;
  // An operator's certificate comes first, also a wildcard. Null if there is none.
  const Certificate* CertificateFor(const std::string& domain) const;
};

absl::Status Validate(const TlsSettings& settings);

std::string Encode(const TlsSettings& settings);
std::string Encode(const SealedKey& account);
std::string Encode(const Certificate& certificate);
std::string Encode(const Order& order);
absl::StatusOr<SealedKey> DecodeAcmeAccount(const std::string& text);

// Whether the proxy ends TLS for it, once there is a certificate.
inline bool WantsCertificate(const Domain& domain) {
  return domain.https && domain.port != 0 && domain.tls_port == 0;
}

}  // namespace stele::fleet
