#include "src/server/node/security.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/authorities.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/server/auth/jwt.h"
#include "src/server/flags/feature_gates.h"
#include "src/server/flags/tls_options.h"
#include "src/server/metrics/etcd_features.h"
#include "src/server/peer/local_address.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/tls/cipher_suites.h"
#include "src/server/tls/self_signed.h"
#include "src/server/tls/shared_authority.h"

namespace stele::server {
namespace {

// Shows a certificate of its own making.
absl::Status SignForItself(const Options& options, const std::string& directory,
                           const std::vector<std::string>& hosts, TlsPolicy* policy) {
  constexpr std::uint64_t kDaysPerYear = 365;
  const absl::Duration validity =
      absl::Hours(24) * (kDaysPerYear * options.self_signed_cert_validity_years);
  STELE_TRY_ASSIGN(SelfSignedFiles files, ProvideSelfSigned(directory, hosts, validity));
  policy->certificate.path = files.certificate;
  policy->key.path = files.key;
  return absl::OkStatus();
}

// The layer of a policy, null if it can show no certificate and is for listening.
absl::Status OpenLayer(TlsPolicy policy, TlsRole role, std::shared_ptr<TlsLayer>* layer) {
  if (role == TlsRole::kListener && policy.certificate.path.empty()) return absl::OkStatus();
  STELE_TRY_ASSIGN(*layer, TlsLayer::Open(std::move(policy), role));
  return absl::OkStatus();
}

absl::Status OpenPeerLayers(const Common& common, const Options& options,
                            std::shared_ptr<TlsLayer>* port_tls,
                            std::shared_ptr<TlsLayer>* link_tls) {
  TlsPolicy peers = PeerPortPolicy(options);
  TlsPolicy links = PeerLinkPolicy(options);
  peers.peer_certificates = links.peer_certificates = common.peer_certificates;
  absl::Status status;
  if (SignsForPeers(options)) {
    status =
        SignForItself(options, options.data_dir + "/fixtures/peer", PeerHosts(options), &peers);
    if (links.certificate.path.empty()) {
      links.certificate.path = peers.certificate.path;
      links.key.path = peers.key.path;
    }
  }
  if (status.ok()) status = OpenLayer(std::move(peers), TlsRole::kListener, port_tls);
  return status.ok() ? OpenLayer(std::move(links), TlsRole::kDialer, link_tls) : status;
}

// Protection that a URL does without.
void WarnOfPlainUrls(const char* flag, const std::vector<std::string>& urls, bool has_tls) {
  for (const std::string& url : urls) {
    if (has_tls && !ParseUrl(url)->tls) {
      spdlog::warn("{}: {} is http: the certificates do not protect it", flag, url);
    }
  }
}

void WarnOfBrokenSuites(const Options& options) {
  const absl::StatusOr<CipherLists> lists = ChooseCiphers(options.cipher_suites);
  if (!lists.ok()) return;
  for (const std::string& name : lists->not_offered) {
    spdlog::warn("{}: {} is insecure and is not offered", options.Origin("cipher-suites"), name);
  }
}

void WarnOfSharedAuthority(const Options& options) {
  if (HasTlsUrl(options.listen_peer_urls) &&
      AdmitsClientsAsPeers(ClientPortPolicy(options), PeerPortPolicy(options))) {
    spdlog::warn(
        "--peer-trusted-ca-file and --trusted-ca-file share a CA, so any client's certificate is "
        "also accepted as a peer's, which bypasses authentication; use a separate CA for peers, or "
        "set --peer-cert-allowed-cn");
  }
}

// As in etcd, files that no URL uses need not be readable.
absl::Status OpenClientLayer(const Options& options, TlsPolicy policy,
                             std::shared_ptr<TlsLayer>* layer) {
  absl::Status status = OpenLayer(std::move(policy), TlsRole::kListener, layer);
  if (status.ok() || HasTlsUrl(options.listen_client_urls) ||
      HasTlsUrl(options.listen_client_http_urls) || HasTlsUrl(options.listen_metrics_urls)) {
    return status;
  }
  spdlog::warn("{}; ignored, because no client URL uses TLS", std::string(status.message()));
  return absl::OkStatus();
}

}  // namespace

absl::Status Security::OpenTls() {
  TlsPolicy clients = ClientPortPolicy(options_);
  clients.revocation_gate = revocation_gate_;
  absl::Status status;
  if (SignsForClients(options_)) {
    status = SignForItself(options_, options_.data_dir + "/fixtures/client", ClientHosts(options_),
                           &clients);
  }
  if (status.ok()) status = OpenClientLayer(options_, std::move(clients), &client_tls_);
  std::shared_ptr<TlsLayer> link_tls;
  if (status.ok()) status = OpenPeerLayers(common_, options_, &peer_tls_, &link_tls);
  peer_port_ = peer_tls_;
  // For a moment after an adoption, the member table still has http URLs.
  dialer_ = std::make_unique<PeerDialer>(link_tls, MaxPeerMessageBytes(options_),
                                         options_.peer_server_name.empty() ? nullptr : link_tls);
  if (status.ok() && options_.former != nullptr) status = AddFormerTransport(link_tls);
  if (!status.ok()) return status;
  if (const auto local = LocalAddressOf(options_.initial_advertise_peer_urls);
      local && EnabledFeatureGates(options_).contains(kLocalAddressGate)) {
    dialer_ = std::make_unique<PeerDialer>(dialer_->From(*local));
  }
  WarnOfBrokenSuites(options_);
  WarnOfSharedAuthority(options_);
  WarnOfPlainUrls("--listen-client-urls", options_.listen_client_urls, client_tls_ != nullptr);
  WarnOfPlainUrls("--listen-client-http-urls", options_.listen_client_http_urls,
                  client_tls_ != nullptr);
  WarnOfPlainUrls("--listen-peer-urls", options_.listen_peer_urls, peer_tls_ != nullptr);
  return absl::OkStatus();
}

absl::Status Security::AddFormerTransport(const std::shared_ptr<TlsLayer>& link_tls) {
  std::shared_ptr<TlsLayer> former_port;
  std::shared_ptr<TlsLayer> former_links;
  absl::Status status = OpenPeerLayers(common_, *options_.former, &former_port, &former_links);
  if (!status.ok()) return status;
  if (!HasTlsUrl(options_.former->listen_peer_urls)) former_port = nullptr;
  peer_port_ = former_transport_.ForPort({peer_tls_, former_port}, options_.peer_server_name);
  dialer_ = std::make_unique<PeerDialer>(former_transport_.ForLinks({link_tls, former_links}),
                                         MaxPeerMessageBytes(options_),
                                         former_transport_.ForLinks({link_tls, nullptr}));
  return status;
}

absl::Status Security::LoadTokenSigner() {
  STELE_TRY_ASSIGN(const std::optional<JwtOptions> wanted, ParseAuthToken(options_.auth_token));
  if (!wanted.has_value()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<Jwt>> jwt = Jwt::Load(*wanted);
  if (!jwt.ok()) return Prefix("--auth-token: ", jwt.status());
  token_signer_ = *std::move(jwt);
  return absl::OkStatus();
}

absl::Status Security::OpenAudit() {
  if (options_.audit_log.empty()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<AuditLog>> log =
      AuditLog::Open(options_.audit_log, &common_.clock);
  if (!log.ok()) return Prefix("--stele-audit-log: ", log.status());
  audit_log_ = *std::move(log);
  audit_thread_ = std::make_unique<ThreadRunner>(audit_log_.get(), "audit");
  audit_log_->set_wake([this] { audit_thread_->Wake(); });
  audit_thread_->Start();
  return absl::OkStatus();
}

absl::Status Security::Attach(Member* member) {
  replica_ = &member->replica();
  LoadRevocations();
  if (options_.manages_certificates) {
    sweep_ = std::make_unique<RepeatingTask>(&common_.host, "cannot close ended connections",
                                             absl::Seconds(1), [gate = revocation_gate_] {
                                               gate->Sweep(absl::Now());
                                               return absl::OkStatus();
                                             });
  }
  tokens_ = std::make_unique<TokenTable>(&common_.clock, absl::Seconds(options_.auth_token_ttl_s),
                                         replica_->at_start().last.index);
  AuthGate::Options options;
  options.trust_common_names = options_.client_cert_auth;
  options.facts = replica_;
  gate_keeper_ =
      std::make_unique<AuthGate>(options, &replica_->reads(), tokens_.get(), token_signer_.get());
  gate_keeper_->OnAuthState(replica_->View()->auth());
  return absl::OkStatus();
}

void Security::LoadRevocations() {
  revocation_gate_->Update(pki::Registry::Of(replica_->View()->Settings("pki/")));
}

void Security::OnApplied(const storage::ApplyOutput& output) {
  if (output.settings_changed) LoadRevocations();
  if (!output.token_changes.empty()) tokens_->Apply(output.token_changes);
  if (!output.auth_changed) return;
  const bool was_open = gate_keeper_->is_auth_off();
  gate_keeper_->OnAuthState(replica_->View()->auth());
  if (gate_keeper_->is_auth_off() != was_open) {
    spdlog::info("authentication is {}", was_open ? "on: requests need a user" : "off");
  }
  std::vector<std::string> logged_out;
  for (const storage::TokenChange& change : output.token_changes) {
    if (change.kind == storage::TokenChange::Kind::kUserChanged) logged_out.push_back(change.user);
  }
  replica_->watch_hub().OnAuthChanged(std::move(logged_out), replica_->View()->auth().revision());
}

void Security::OnStoreReplaced() {
  LoadRevocations();
  tokens_->Clear();
  gate_keeper_->OnAuthState(replica_->View()->auth());
  // Any password may have changed meanwhile.
  replica_->watch_hub().OnAuthChanged({""}, replica_->View()->auth().revision());
}

}  // namespace stele::server
