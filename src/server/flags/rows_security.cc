// The rows of who may do what, and of how a member without --initial-cluster finds the others.
//
// What would protect something is refused as long as it cannot: nobody shall believe to be
// protected. What only adjusts a protection protects nothing by itself and is ignored.
#include "src/server/flags/flag_table.h"

namespace stele::server {
namespace {

constexpr std::string_view kNoOwnClient = "steled does not connect to its own client port";
constexpr std::string_view kNoDiscovery =
    "the discovery service is not implemented; use --initial-cluster or --discovery-srv";
constexpr std::string_view kDiscoveryDetail = "the discovery service is not implemented";

}  // namespace

FlagGroup SecurityFlags() {
  return {
      "Security",
      {
          Works("cert-file", FlagKind::kText, "", &Options::cert_file,
                "Server certificate and chain for https client URLs. All files of this group are "
                "reloaded when they change.")
              .Former("client-transport-security.cert-file"),
          Works("key-file", FlagKind::kText, "", &Options::key_file, "The key of --cert-file.")
              .Former("client-transport-security.key-file"),
          Works("trusted-ca-file", FlagKind::kText, "", &Options::trusted_ca_file,
                "Require client certificates signed by a CA in this file.")
              .Former("client-transport-security.trusted-ca-file"),
          Works("client-cert-auth", FlagKind::kBool, "false", &Options::client_cert_auth,
                "Require client certificates; needs --trusted-ca-file.")
              .Former("client-transport-security.client-cert-auth"),
          Ignored("client-cert-file", FlagKind::kText, "", kNoOwnClient)
              .Former("client-transport-security.client-cert-file"),
          Ignored("client-key-file", FlagKind::kText, "", kNoOwnClient)
              .Former("client-transport-security.client-key-file"),
          Works("client-crl-file", FlagKind::kText, "", &Options::client_crl_file,
                "Certificate revocation list for client certificates."),
          Works("client-cert-allowed-hostname", FlagKind::kTexts, "",
                &Options::client_cert_allowed_hostnames,
                "Client certificates must be valid for one of these host names.")
              .Former("client-transport-security.allowed-hostname"),
          Works("client-transport-security.allowed-cn", FlagKind::kTexts, "",
                &Options::client_cert_allowed_cns,
                "Client certificates must have one of these common names."),
          Works("auto-tls", FlagKind::kBool, "false", &Options::auto_tls,
                "Generate a self-signed certificate for client URLs if --cert-file is not set.")
              .Former("client-transport-security.auto-tls"),
          Works("peer-cert-file", FlagKind::kText, "", &Options::peer_cert_file,
                "Server certificate and chain for https peer URLs.")
              .Former("peer-transport-security.cert-file"),
          Works("peer-key-file", FlagKind::kText, "", &Options::peer_key_file,
                "The key of --peer-cert-file.")
              .Former("peer-transport-security.key-file"),
          Works("peer-trusted-ca-file", FlagKind::kText, "", &Options::peer_trusted_ca_file,
                "Require peer certificates signed by a CA in this file, on incoming and outgoing "
                "connections.")
              .Former("peer-transport-security.trusted-ca-file"),
          Works("peer-client-cert-auth", FlagKind::kBool, "false", &Options::peer_client_cert_auth,
                "Require client certificates from peers; needs --peer-trusted-ca-file.")
              .Former("peer-transport-security.client-cert-auth"),
          Works("peer-client-cert-file", FlagKind::kText, "", &Options::peer_client_cert_file,
                "Certificate for outgoing peer connections. Empty: --peer-cert-file.")
              .Former("peer-transport-security.client-cert-file"),
          Works("peer-client-key-file", FlagKind::kText, "", &Options::peer_client_key_file,
                "The key of --peer-client-cert-file.")
              .Former("peer-transport-security.client-key-file"),
          Works("peer-crl-file", FlagKind::kText, "", &Options::peer_crl_file,
                "Certificate revocation list for peer certificates."),
          Works("peer-cert-allowed-cn", FlagKind::kTexts, "", &Options::peer_cert_allowed_cns,
                "Peer certificates must have one of these common names.")
              .Former("peer-transport-security.allowed-cn"),
          Works("peer-cert-allowed-hostname", FlagKind::kTexts, "",
                &Options::peer_cert_allowed_hostnames,
                "Peer certificates must be valid for one of these host names.")
              .Former("peer-transport-security.allowed-hostname"),
          Works("peer-auto-tls", FlagKind::kBool, "false", &Options::peer_auto_tls,
                "Generate a self-signed certificate for peer URLs if --peer-cert-file is not set. "
                "This encrypts peer traffic but does not authenticate peers.")
              .Former("peer-transport-security.auto-tls"),
          Works("peer-strict-certificates", FlagKind::kBool, "true",
                &Options::peer_strict_certificates,
                "Refuse peers with a partial wildcard, the usage msSGC or an issuer without "
                "basicConstraints, as etcd does. Unless the flag is given, an upgraded cluster "
                "begins "
                "that with `stele cluster finalize`."),
          Works("peer-skip-client-san-verification", FlagKind::kBool, "false",
                &Options::peer_skip_client_san_verification,
                "Do not compare the names in a peer's certificate with its source address and its "
                "peer URLs.")
              .Former("experimental-peer-skip-client-san-verification,"
                      "client-transport-security.skip-client-san-verification,"
                      "peer-transport-security.skip-client-san-verification"),
          Works("self-signed-cert-validity", FlagKind::kUint, "1",
                &Options::self_signed_cert_validity_years,
                "Validity in years of the certificates of --auto-tls and --peer-auto-tls."),
          Works("cipher-suites", FlagKind::kTexts, "", &Options::cipher_suites,
                "Allowed cipher suites, by their IANA names. Empty: a secure default list."),
          Works("tls-min-version", FlagKind::kText, "TLS1.2", &Options::tls_min_version,
                "Minimum TLS version. Empty: TLS1.2.")
              .Choices("TLS1.2|TLS1.3|"),
          Works("tls-max-version", FlagKind::kText, "", &Options::tls_max_version,
                "Maximum TLS version. Empty: no limit.")
              .Choices("TLS1.2|TLS1.3|"),
          Works("cors", FlagKind::kTexts, "*", &Options::cors,
                "Allowed CORS origins, or * for all."),
          Works("host-whitelist", FlagKind::kTexts, "*", &Options::host_whitelist,
                "Allowed Host headers of HTTP requests without TLS, or * for all."),
      },
  };
}

FlagGroup AuthFlags() {
  return {
      "Auth",
      {
          Works("auth-token", FlagKind::kText, "simple", &Options::auth_token,
                "Type of authentication token: 'simple', or 'jwt' with its options, as in "
                "'jwt,pub-key=app.pub,priv-key=app.key,sign-method=RS512,ttl=10m'."),
          Works("auth-token-ttl", FlagKind::kUint, "300", &Options::auth_token_ttl_s,
                "Seconds after its last use at which a simple token expires."),
          Works("bcrypt-cost", FlagKind::kUint, "10", &Options::bcrypt_cost,
                "bcrypt cost for password hashes, from 4 to 31. Each step doubles the work."),
      },
  };
}

// A member that ignored where its cluster is to be found would found one of its own.
FlagGroup DiscoveryFlags() {
  return {
      "Discovery",
      {
          Refused("discovery", FlagKind::kText, "", kNoDiscovery),
          Works("discovery-srv", FlagKind::kText, "", &Options::discovery_srv,
                "Domain whose SRV records _etcd-server-ssl._tcp and _etcd-server._tcp list the "
                "initial members, instead of --initial-cluster."),
          Works("discovery-srv-name", FlagKind::kText, "", &Options::discovery_srv_name,
                "Suffix of the SRV service name, for several clusters in one domain."),
          Refused("discovery-token", FlagKind::kText, "", kNoDiscovery)
              .Former("discovery-config.token"),
          Refused("discovery-endpoints", FlagKind::kTexts, "", kNoDiscovery)
              .Former("discovery-config.client.endpoints"),
          Ignored("discovery-fallback", FlagKind::kText, "exit", kDiscoveryDetail)
              .Choices("exit|proxy"),
          Ignored("discovery-proxy", FlagKind::kText, "", kDiscoveryDetail),
          Ignored("discovery-dial-timeout", FlagKind::kDuration, "2s", kDiscoveryDetail)
              .Former("discovery-config.client.dial-timeout"),
          Ignored("discovery-request-timeout", FlagKind::kDuration, "5s", kDiscoveryDetail)
              .Former("discovery-config.client.request-timeout"),
          Ignored("discovery-keepalive-time", FlagKind::kDuration, "2s", kDiscoveryDetail)
              .Former("discovery-config.client.keepalive-time"),
          Ignored("discovery-keepalive-timeout", FlagKind::kDuration, "6s", kDiscoveryDetail)
              .Former("discovery-config.client.keepalive-timeout"),
          Ignored("discovery-insecure-transport", FlagKind::kBool, "true", kDiscoveryDetail)
              .Former("discovery-config.client.secure.insecure-transport"),
          Ignored("discovery-insecure-skip-tls-verify", FlagKind::kBool, "false", kDiscoveryDetail)
              .Former("discovery-config.client.secure.insecure-skip-tls-verify"),
          Ignored("discovery-cert", FlagKind::kText, "", kDiscoveryDetail)
              .Former("discovery-config.client.secure.cert"),
          Ignored("discovery-key", FlagKind::kText, "", kDiscoveryDetail)
              .Former("discovery-config.client.secure.key"),
          Ignored("discovery-cacert", FlagKind::kText, "", kDiscoveryDetail)
              .Former("discovery-config.client.secure.cacert"),
          Ignored("discovery-user", FlagKind::kText, "", kDiscoveryDetail)
              .Former("discovery-config.client.auth.username"),
          Ignored("discovery-password", FlagKind::kText, "", kDiscoveryDetail)
              .Former("discovery-config.client.auth.password"),
      },
  };
}

}  // namespace stele::server
