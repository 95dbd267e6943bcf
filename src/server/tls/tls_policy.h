// What one side of TLS shows, asks for and accepts. Plain values; the files are read by TlsLayer.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace stele::server {

class PeerCertificates;
class RevocationGate;

enum class TlsVersion : std::uint8_t { kAny, k12, k13 };

// A file and the flag that names it, for errors.
struct TlsFile {
  std::string flag;  // "--cert-file"
  std::string path;  // empty: not given
};

struct TlsPolicy {
  // For the log: "client port", "links to peers".
  std::string name = {};

  // A certificate with its chain behind it, and its key. A dialer may have none.
  TlsFile certificate = {};
  TlsFile key = {};

  // Whom to believe. None: a listener asks for no certificate, a dialer believes whom the system
  // does.
  TlsFile authorities = {};
  // Certificates that these have taken back.
  TlsFile revocations = {};
  // A dialer that believes anybody: the others have signed their certificates themselves.
  bool trusts_anybody = false;

  // Of the other side's certificate; one of the names is enough. Empty: any.
  std::vector<std::string> common_names = {};
  std::vector<std::string> host_names = {};
  // A certificate for IP addresses alone counts only when it comes from one of them. One with host
  // names is left to `peer_certificates`.
  bool checks_address = false;

  TlsVersion min_version = TlsVersion::kAny;  // kAny: 1.2
  TlsVersion max_version = TlsVersion::kAny;
  // IANA's names; empty: what is safe.
  std::vector<std::string> cipher_suites = {};

  // A listener's kind of endpoint in the log: "client" or "peer".
  std::string endpoint = "client";
  // If not empty, a dialer verifies certificates against this name instead of the address.
  std::string server_name = {};
  // For certificates from the cluster's own client CAs; may be null.
  std::shared_ptr<RevocationGate> revocation_gate = nullptr;
  // When peers must meet the same rules as clients; see Strictness.
  enum class StrictWithPeers : std::uint8_t { kNever, kWhenEnforced, kAlways };
  StrictWithPeers strict_with_peers = StrictWithPeers::kNever;
  // Registers the connections between members; may be null.
  std::shared_ptr<PeerCertificates> peer_certificates = nullptr;
};

}  // namespace stele::server
