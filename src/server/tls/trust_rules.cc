#include "src/server/tls/trust_rules.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <string_view>

#include "fmt/format.h"
#include "src/base/certificate_chain.h"
#include "src/base/managed_authority.h"
#include "src/base/pki/certificate.h"
#include "src/server/tls/pem_files.h"

namespace stele::server {
namespace {

std::string AddressHost(const std::string& address) {
  std::string host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return host;
}

// 1.2.3.4 or an IPv6 address.
bool IsIpAddress(const std::string& text) {
  ASN1_OCTET_STRING* const address = a2i_IPADDRESS(text.c_str());
  ASN1_OCTET_STRING_free(address);
  return address != nullptr;
}

bool IsRevoked(const std::vector<RevocationListPtr>& lists, X509* certificate) {
  return std::any_of(lists.begin(), lists.end(), [certificate](const RevocationListPtr& list) {
    if (X509_NAME_cmp(X509_CRL_get_issuer(list.get()), X509_get_issuer_name(certificate)) != 0) {
      return false;
    }
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &entry, certificate) == 1;  // 2: no longer
  });
}

// How many subject alternative names of `type` there are.
int NamesOfType(X509* certificate, int type) {
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  int count = 0;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    if (sk_GENERAL_NAME_value(names, i)->type == type) ++count;
  }
  GENERAL_NAMES_free(names);
  return count;
}

bool ComesFromElsewhere(X509* certificate, const std::string& address) {
  if (address.starts_with("unix:")) return false;  // a local caller has no IP address
  return NamesOfType(certificate, GEN_IPADD) + NamesOfType(certificate, GEN_DNS) > 0 &&
         !IsCertificateFor(certificate, AddressHost(address));
}

// Empty: nothing to complain about.
std::string Complain(const TrustRules& rules, const TrustQuestion& question,
                     const STACK_OF(X509) * chain, X509* certificate) {
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if (IsRevoked(rules.revocations, sk_X509_value(chain, i))) {
      return fmt::format("the certificate of '{}' was revoked",
                         CommonNameOf(sk_X509_value(chain, i)));
    }
  }
  const std::string name = CommonNameOf(certificate);
  if (!rules.common_names.empty() && std::find(rules.common_names.begin(), rules.common_names.end(),
                                               name) == rules.common_names.end()) {
    return fmt::format("the certificate's common name '{}' is not allowed", name);
  }
  if (!rules.host_names.empty() &&
      std::none_of(rules.host_names.begin(), rules.host_names.end(), [&](const std::string& host) {
        return IsCertificateFor(certificate, host, rules.strictness);
      })) {
    return fmt::format("the certificate of '{}' is not valid for any allowed host name", name);
  }
  // Host names are compared with the peer URL, once the caller has said which member it is.
  if (rules.checks_address && NamesOfType(certificate, GEN_DNS) == 0 &&
      ComesFromElsewhere(certificate, question.address)) {
    return fmt::format("the certificate of '{}' is not valid for the IP address {}", name,
                       AddressHost(question.address));
  }
  return "";
}

// Why Go would refuse a peer that the lenient rules have accepted; empty if it would not.
std::string LeniencyUsed(const TrustRules& rules, X509_STORE_CTX* store, CertificateUse use) {
  const int error = CheckUsages(X509_STORE_CTX_get0_chain(store), use, Strictness::kAsGo);
  if (error == X509_V_ERR_INVALID_CA) return "an issuer without basicConstraints";
  if (error != X509_V_OK) return "the usage msSGC or nsSGC in place of serverAuth";
  const auto is_for = [store](const std::string& host) {
    return IsCertificateFor(X509_STORE_CTX_get0_cert(store), host);
  };
  const char* const dialed = X509_VERIFY_PARAM_get0_host(X509_STORE_CTX_get0_param(store), 0);
  const bool matches = (dialed == nullptr || is_for(dialed)) &&
                       (rules.host_names.empty() || std::ranges::any_of(rules.host_names, is_for));
  return matches ? "" : "a wildcard for part of a label";
}

// Registers the connection of a member. Returns the complaint, if any.
std::string EnterAsPeer(const TrustRules& rules, X509_STORE_CTX* store, CertificateUse use,
                        TrustQuestion* question) {
  if (rules.peer_certificates == nullptr) return "";
  X509* const certificate = X509_STORE_CTX_get0_cert(store);
  const auto peer = std::make_shared<PeerCertificates::Connection>();
  peer->address = question->address;
  if (rules.checks_address && ComesFromElsewhere(certificate, peer->address) &&
      X509_up_ref(certificate) == 1) {
    peer->unplaced = CertificatePtr(certificate);
  }
  const std::string used = rules.reports_leniency ? LeniencyUsed(rules, store, use) : "";
  if (!used.empty()) {
    peer->complaint = fmt::format("the certificate of '{}' at {} has {}, which etcd refuses too",
                                  CommonNameOf(certificate), peer->address, used);
  }
  question->peer = peer;
  return std::string(rules.peer_certificates->Enter(peer).message());
}

// Registers the connection. Returns the complaint, if any.
std::string EnterGate(const TrustRules& rules, X509_STORE_CTX* store, TrustQuestion* question) {
  const X509* const certificate = X509_STORE_CTX_get0_cert(store);
  if (rules.revocation_gate == nullptr || !IsFromClientAuthority(certificate)) return "";
  const pki::ClientIdentity client = pki::IdentityOf(certificate);
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(store);
  const std::string issuer = CommonNameOf(sk_X509_value(chain, sk_X509_num(chain) - 1));
  question->entry = std::make_unique<RevocationGate::Entry>(rules.revocation_gate, client, issuer,
                                                            EndOf(certificate), question->fd);
  if (!question->entry->is_revoked()) return "";
  return fmt::format("the certificate {} of '{}' was revoked", client.id, client.user);
}

constexpr int kChainMax = 10;

// 1: good.
int Judge(X509_STORE_CTX* store, void* data) {
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const CertificateUse use =
      SSL_is_server(ssl) == 1 ? CertificateUse::kClient : CertificateUse::kServer;
  const TrustRules& rules = *static_cast<const TrustRules*>(data);
  auto* question = static_cast<TrustQuestion*>(SSL_get_app_data(ssl));
  if (!VerifyChain(store, use, rules.strictness)) {
    X509* const certificate = X509_STORE_CTX_get0_cert(store);
    const bool is_peer_port = use == CertificateUse::kClient && rules.is_for_peers;
    if (is_peer_port && IsFromClientAuthority(certificate)) {
      question->complaint = fmt::format(
          "the certificate of '{}' is a client's, and this is the peer port; use the client port",
          CommonNameOf(certificate));
    }
    return 0;
  }
  question->complaint =
      Complain(rules, *question, X509_STORE_CTX_get0_chain(store), X509_STORE_CTX_get0_cert(store));
  if (question->complaint.empty()) question->complaint = EnterAsPeer(rules, store, use, question);
  if (question->complaint.empty()) question->complaint = EnterGate(rules, store, question);
  if (question->complaint.empty()) return 1;
  const bool revoked = question->complaint.ends_with("was revoked");
  X509_STORE_CTX_set_error(store, revoked ? X509_V_ERR_CERT_REVOKED : X509_V_ERR_CERT_REJECTED);
  return 0;
}

}  // namespace

void SetTrustRules(SSL_CTX* context, const TrustRules* rules) {
  SSL_CTX_set_cert_verify_callback(context, Judge, const_cast<TrustRules*>(rules));
  SSL_CTX_set_verify_depth(context, kChainMax);
  TryAllIssuers(SSL_CTX_get_cert_store(context));
}

void SetTrustQuestion(SSL* ssl, TrustQuestion* question) { SSL_set_app_data(ssl, question); }

absl::Time EndOf(const X509* certificate) {
  std::tm end = {};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1) {
    return absl::InfiniteFuture();
  }
  return absl::FromTM(end, absl::UTCTimeZone());
}

bool IsCertificateFor(X509* certificate, const std::string& host, Strictness strictness) {
  if (IsIpAddress(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  // As Go: names stand among the alternative names, not in the subject.
  unsigned int flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  if (strictness == Strictness::kAsGo) flags |= X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
  return X509_check_host(certificate, host.data(), host.size(), flags, nullptr) == 1;
}

}  // namespace stele::server
