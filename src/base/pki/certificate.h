// Makes and reads P-256 keys, signing requests and certificates. All of them are PEM text.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/pki/revocations.h"

namespace stele::pki {

// Certificates are valid from this long before they are made, for hosts whose clocks are behind.
inline constexpr absl::Duration kBackdating = absl::Hours(1);

struct Signer {
  std::string certificate;
  std::string key;
};

enum class Usage : std::uint8_t { kClient, kServer, kPeer };

struct Subject {
  std::string name;
  std::string signing_request;  // has the public key
  Usage usage = Usage::kClient;
  std::vector<std::string> hosts = {};  // names and IP addresses
  // Of a client; see ClientIdentity. Empty: the ID of the key.
  std::string id = {};
  std::uint64_t generation = 0;
};

struct CertificateFacts {
  std::string name;
  std::string key_id;
  absl::Time issued;
  absl::Time expires;
  ClientIdentity client = {};

  absl::Duration lifetime() const { return expires - issued; }
};

// 32 hexadecimal digits each.
std::string RandomHex();
std::string DigestOf(const std::string& bytes);

absl::StatusOr<std::string> NewKey();
// With `successor`, the key also vouches for the key that has this ID.
absl::StatusOr<std::string> MakeSigningRequest(const std::string& key,
                                               const std::string& successor = "");
bool NamesSuccessor(const std::string& signing_request, const std::string& next_signing_request);
// Empty if `key` is no private key.
std::string IdOfKey(const std::string& key);
// The digest of its public key. Fails unless that key has signed the request.
absl::StatusOr<std::string> KeyIdOfRequest(const std::string& signing_request);

// A new key with a self-signed CA certificate.
absl::StatusOr<Signer> NewSigner(const std::string& name, absl::Time now, absl::Duration lifetime);
absl::StatusOr<std::string> Sign(const Signer& signer, const Subject& subject, absl::Time now,
                                 absl::Duration lifetime);

absl::StatusOr<CertificateFacts> Describe(const std::string& certificate);
ClientIdentity IdentityOf(const X509* certificate);
// These ignore times, and are false for text that is no certificate.
bool IsForClientOnly(const std::string& certificate);
bool IsSignedBy(const std::string& certificate, const std::string& ca_certificate);
bool IsValidForHost(const std::string& certificate, const std::string& host);

// Whether `share` of its life is over, or the clock was set back to before its beginning.
bool IsDue(const CertificateFacts& facts, absl::Time now, double share);

}  // namespace stele::pki
