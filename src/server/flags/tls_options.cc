#include "src/server/flags/tls_options.h"

#include <algorithm>

#include "fmt/format.h"
#include "src/server/tls/cipher_suites.h"

namespace stele::server {
namespace {

absl::Status Invalid(const std::string& message) { return absl::FailedPreconditionError(message); }

bool IsTls(const std::string& url) {
  absl::StatusOr<Url> parsed = ParseUrl(url);
  return parsed.ok() && parsed->tls;
}

// The flags of one side, by what they are for.
struct Side {
  std::string prefix;  // of most of its flags
  const std::string& certificate;
  const std::string& key;
  const std::string& authorities;
  bool asks_certificates;
  std::string revocations_flag;
  const std::string& revocations;
  std::string common_names_flag;
  const std::vector<std::string>& common_names;
  std::string host_names_flag;
  const std::vector<std::string>& host_names;
  bool signs_for_itself;
  std::vector<std::pair<std::string, const std::vector<std::string>*>> urls;  // by their flags
};

Side ClientSide(const Options& options) {
  return {.prefix = "--",
          .certificate = options.cert_file,
          .key = options.key_file,
          .authorities = options.trusted_ca_file,
          .asks_certificates = options.client_cert_auth,
          .revocations_flag = "--client-crl-file",
          .revocations = options.client_crl_file,
          .common_names_flag = "--client-transport-security.allowed-cn",
          .common_names = options.client_cert_allowed_cns,
          .host_names_flag = "--client-cert-allowed-hostname",
          .host_names = options.client_cert_allowed_hostnames,
          .signs_for_itself = SignsForClients(options),
          .urls = {{"--listen-client-urls", &options.listen_client_urls},
                   {"--listen-client-http-urls", &options.listen_client_http_urls},
                   {"--listen-metrics-urls", &options.listen_metrics_urls}}};
}

Side PeerSide(const Options& options) {
  return {.prefix = "--peer-",
          .certificate = options.peer_cert_file,
          .key = options.peer_key_file,
          .authorities = options.peer_trusted_ca_file,
          .asks_certificates = options.peer_client_cert_auth,
          .revocations_flag = "--peer-crl-file",
          .revocations = options.peer_crl_file,
          .common_names_flag = "--peer-cert-allowed-cn",
          .common_names = options.peer_cert_allowed_cns,
          .host_names_flag = "--peer-cert-allowed-hostname",
          .host_names = options.peer_cert_allowed_hostnames,
          .signs_for_itself = SignsForPeers(options),
          .urls = {{"--listen-peer-urls", &options.listen_peer_urls}}};
}

absl::Status CheckPair(const std::string& certificate_flag, const std::string& certificate,
                       const std::string& key_flag, const std::string& key) {
  if (certificate.empty() == key.empty()) return absl::OkStatus();
  return key.empty()
             ? Invalid(fmt::format("{}: must be given with {}", key_flag, certificate_flag))
             : Invalid(fmt::format("{}: must be given with {}", certificate_flag, key_flag));
}

// What asks for a protection that there would not be.
absl::Status CheckProtection(const Side& side) {
  const std::string authorities_flag = side.prefix + "trusted-ca-file";
  const std::string asks_flag = side.prefix + "client-cert-auth";
  const bool some_tls = std::any_of(side.urls.begin(), side.urls.end(),
                                    [](const auto& urls) { return HasTlsUrl(*urls.second); });
  if (side.asks_certificates && !some_tls) {
    return Invalid(fmt::format("{}: no URL of {} is https", asks_flag, side.urls.front().first));
  }
  const std::pair<const std::string&, bool> need_authorities[] = {
      {asks_flag, side.asks_certificates},
      {side.revocations_flag, !side.revocations.empty()},
      {side.common_names_flag, !side.common_names.empty()},
      {side.host_names_flag, !side.host_names.empty()}};
  for (const auto& [flag, given] : need_authorities) {
    if (given && side.authorities.empty()) {
      return Invalid(fmt::format("{}: needs {} to verify certificates", flag, authorities_flag));
    }
  }
  if (!side.common_names.empty() && !side.host_names.empty()) {
    return Invalid(fmt::format("{}: cannot be given together with {}", side.common_names_flag,
                               side.host_names_flag));
  }
  return absl::OkStatus();
}

absl::Status CheckSide(const Side& side) {
  const std::string certificate_flag = side.prefix + "cert-file";
  const std::string key_flag = side.prefix + "key-file";
  absl::Status status = CheckPair(certificate_flag, side.certificate, key_flag, side.key);
  if (status.ok()) status = CheckProtection(side);
  if (!status.ok() || !side.certificate.empty() || side.signs_for_itself) return status;
  for (const auto& [flag, urls] : side.urls) {
    for (const std::string& url : *urls) {
      if (!IsTls(url)) continue;
      return Invalid(fmt::format("{}: {} needs {} and {}, or {}auto-tls", flag, url,
                                 certificate_flag, key_flag, side.prefix));
    }
  }
  return absl::OkStatus();
}

TlsVersion VersionOf(const std::string& text) {
  if (text.empty()) return TlsVersion::kAny;
  return text == "TLS1.3" ? TlsVersion::k13 : TlsVersion::k12;
}

absl::Status CheckVersions(const Options& options) {
  const bool only_newest = VersionOf(options.tls_min_version) == TlsVersion::k13;
  if (only_newest && VersionOf(options.tls_max_version) == TlsVersion::k12) {
    return Invalid(fmt::format("--tls-min-version: {} is newer than --tls-max-version {}",
                               options.tls_min_version, options.tls_max_version));
  }
  if (only_newest && !options.cipher_suites.empty()) {
    return Invalid("--cipher-suites: cannot be chosen when --tls-min-version is TLS1.3");
  }
  if (absl::StatusOr<CipherLists> lists = ChooseCiphers(options.cipher_suites); !lists.ok()) {
    return Invalid(fmt::format("--cipher-suites: {}", std::string(lists.status().message())));
  }
  return absl::OkStatus();
}

std::vector<std::string> HostsOf(const std::vector<std::string>& some,
                                 const std::vector<std::string>& more) {
  std::vector<std::string> hosts;
  for (const auto* urls : {&some, &more}) {
    for (const std::string& url : *urls) {
      const std::string host = ParseUrl(url)->host;
      if (std::find(hosts.begin(), hosts.end(), host) == hosts.end()) hosts.push_back(host);
    }
  }
  return hosts;
}

TlsPolicy::StrictWithPeers StrictnessOf(const Options& options) {
  using enum TlsPolicy::StrictWithPeers;
  if (!options.peer_strict_certificates) return kNever;
  return options.Given("peer-strict-certificates") ? kAlways : kWhenEnforced;
}

TlsPolicy PolicyOf(const Options& options, const Side& side, const char* name) {
  return {.name = name,
          .certificate = {side.prefix + "cert-file", side.certificate},
          .key = {side.prefix + "key-file", side.key},
          .authorities = {side.prefix + "trusted-ca-file", side.authorities},
          .revocations = {side.revocations_flag, side.revocations},
          .trusts_anybody = false,
          .common_names = side.common_names,
          .host_names = side.host_names,
          .checks_address = false,
          .min_version = VersionOf(options.tls_min_version),
          .max_version = VersionOf(options.tls_max_version),
          .cipher_suites = options.cipher_suites,
          .strict_with_peers = StrictnessOf(options)};
}

}  // namespace

bool HasTlsUrl(const std::vector<std::string>& urls) {
  return std::any_of(urls.begin(), urls.end(), IsTls);
}

absl::Status CheckTls(const Options& options) {
  absl::Status status = CheckSide(ClientSide(options));
  if (status.ok()) status = CheckSide(PeerSide(options));
  if (status.ok()) {
    status = CheckPair("--peer-client-cert-file", options.peer_client_cert_file,
                       "--peer-client-key-file", options.peer_client_key_file);
  }
  return status.ok() ? CheckVersions(options) : status;
}

bool SignsForClients(const Options& options) {
  return options.auto_tls && options.cert_file.empty();
}

bool SignsForPeers(const Options& options) {
  return options.peer_auto_tls && options.peer_cert_file.empty();
}

std::vector<std::string> ClientHosts(const Options& options) {
  return HostsOf(options.listen_client_urls, options.advertise_client_urls);
}

std::vector<std::string> PeerHosts(const Options& options) {
  return HostsOf(options.listen_peer_urls, options.initial_advertise_peer_urls);
}

TlsPolicy ClientPortPolicy(const Options& options) {
  return PolicyOf(options, ClientSide(options), "client ports");
}

TlsPolicy PeerPortPolicy(const Options& options) {
  TlsPolicy policy = PolicyOf(options, PeerSide(options), "peer port");
  policy.endpoint = "peer";
  policy.checks_address = !options.peer_skip_client_san_verification;
  return policy;
}

TlsPolicy PeerLinkPolicy(const Options& options) {
  TlsPolicy policy = PolicyOf(options, PeerSide(options), "outgoing peer connections");
  policy.trusts_anybody = SignsForPeers(options) && options.peer_trusted_ca_file.empty();
  // Without a private CA, whoever can forge an SRV record could name a host that they have a
  // certificate for. So, as in etcd, the certificate must be valid for the discovery domain.
  if (options.peer_trusted_ca_file.empty()) policy.server_name = options.discovery_srv;
  if (!options.peer_server_name.empty()) policy.server_name = options.peer_server_name;
  if (options.peer_client_cert_file.empty()) return policy;
  policy.certificate = {"--peer-client-cert-file", options.peer_client_cert_file};
  policy.key = {"--peer-client-key-file", options.peer_client_key_file};
  return policy;
}

}  // namespace stele::server
