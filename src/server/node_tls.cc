// The node's TLS: one layer for the ports of clients, one for the peer port, one for the links.
#include <string>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/flags/tls_options.h"
#include "src/server/node.h"
#include "src/server/tls/self_signed.h"

namespace stele::server {
namespace {

// Shows a certificate of its own making.
absl::Status SignForItself(const Options& options, const std::string& directory,
                           const std::vector<std::string>& hosts, TlsPolicy* policy) {
  constexpr std::uint64_t kDaysPerYear = 365;
  const absl::Duration validity =
      absl::Hours(24) * (kDaysPerYear * options.self_signed_cert_validity_years);
  absl::StatusOr<SelfSignedFiles> files = ProvideSelfSigned(directory, hosts, validity);
  if (!files.ok()) return files.status();
  policy->certificate.path = files->certificate;
  policy->key.path = files->key;
  return absl::OkStatus();
}

// The layer of a policy, null if it can show no certificate and is for listening.
absl::Status OpenLayer(TlsPolicy policy, TlsRole role, std::shared_ptr<TlsLayer>* layer) {
  if (role == TlsRole::kListener && policy.certificate.path.empty()) return absl::OkStatus();
  absl::StatusOr<std::shared_ptr<TlsLayer>> opened = TlsLayer::Open(std::move(policy), role);
  if (!opened.ok()) return opened.status();
  *layer = *std::move(opened);
  return absl::OkStatus();
}

// Protection that a URL does without.
void WarnOfPlainUrls(const char* flag, const std::vector<std::string>& urls, bool has_tls) {
  for (const std::string& url : urls) {
    if (has_tls && !ParseUrl(url)->tls) {
      spdlog::warn("{}: {} is http: the certificates do not protect it", flag, url);
    }
  }
}

}  // namespace

absl::Status Node::OpenTls() {
  TlsPolicy clients = ClientPortPolicy(options_);
  TlsPolicy peers = PeerPortPolicy(options_);
  TlsPolicy links = PeerLinkPolicy(options_);
  absl::Status status;
  if (SignsForClients(options_)) {
    status = SignForItself(options_, options_.data_dir + "/fixtures/client", ClientHosts(options_),
                           &clients);
  }
  if (status.ok() && SignsForPeers(options_)) {
    status =
        SignForItself(options_, options_.data_dir + "/fixtures/peer", PeerHosts(options_), &peers);
    if (links.certificate.path.empty()) {
      links.certificate.path = peers.certificate.path;
      links.key.path = peers.key.path;
    }
  }
  if (status.ok()) status = OpenLayer(std::move(clients), TlsRole::kListener, &client_tls_);
  if (status.ok()) status = OpenLayer(std::move(peers), TlsRole::kListener, &peer_tls_);
  std::shared_ptr<TlsLayer> link_tls;
  if (status.ok()) status = OpenLayer(std::move(links), TlsRole::kDialer, &link_tls);
  if (!status.ok()) return status;
  dialer_ = std::make_unique<PeerDialer>(std::move(link_tls), MaxPeerMessageBytes(options_));
  WarnOfPlainUrls("--listen-client-urls", options_.listen_client_urls, client_tls_ != nullptr);
  WarnOfPlainUrls("--listen-peer-urls", options_.listen_peer_urls, peer_tls_ != nullptr);
  return absl::OkStatus();
}

}  // namespace stele::server
