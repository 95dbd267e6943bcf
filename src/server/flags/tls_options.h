// What the options say about TLS, as policies of the ports and links.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/server/flags/options.h"
#include "src/server/tls/tls_policy.h"

namespace stele::server {

// What can be told without reading a file. The error begins with the flag.
absl::Status CheckTls(const Options& options);

// Whether a certificate must be made before the policies below are of use.
bool SignsForClients(const Options& options);
bool SignsForPeers(const Options& options);
// Whom such a certificate is for.
std::vector<std::string> ClientHosts(const Options& options);
std::vector<std::string> PeerHosts(const Options& options);

bool HasTlsUrl(const std::vector<std::string>& urls);

// The client, HTTP and metrics ports; the peer port; the links to other peer ports.
TlsPolicy ClientPortPolicy(const Options& options);
TlsPolicy PeerPortPolicy(const Options& options);
TlsPolicy PeerLinkPolicy(const Options& options);

}  // namespace stele::server
