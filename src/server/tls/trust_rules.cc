#include "src/server/tls/trust_rules.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "fmt/format.h"
#include "src/base/certificate_chain.h"
#include "src/pki/certificate.h"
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

// A certificate that names hosts too is not held to its addresses: that would take a resolver.
bool ComesFromElsewhere(X509* certificate, const std::string& address) {
  if (address.starts_with("unix:")) return false;  // a local caller has no IP address
  if (NamesOfType(certificate, GEN_IPADD) == 0 || NamesOfType(certificate, GEN_DNS) > 0) {
    return false;
  }
  return !IsCertificateFor(certificate, AddressHost(address));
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
  if (rules.checks_address && ComesFromElsewhere(certificate, question.address)) {
    return fmt::format("the certificate of '{}' is not valid for the IP address {}", name,
                       AddressHost(question.address));
  }
  return "";
}

// By the name that `steled --init` gives that CA. This only chooses a message.
bool IsFromClientAuthority(const X509* certificate) {
  std::array<char, 64> issuer{};
  X509_NAME_get_text_by_NID(X509_get_issuer_name(certificate), NID_commonName, issuer.data(),
                            issuer.size());
  return std::string_view(issuer.data()).starts_with(pki::kClientAuthorityName);
}

constexpr int kChainMax = 10;

// 1: good.
int Judge(X509_STORE_CTX* store, void* rules) {
  const auto* ssl = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const CertificateUse use =
      SSL_is_server(ssl) == 1 ? CertificateUse::kClient : CertificateUse::kServer;
  const Strictness strictness = static_cast<const TrustRules*>(rules)->strictness;
  auto* question = static_cast<TrustQuestion*>(SSL_get_app_data(ssl));
  if (!VerifyChain(store, use, strictness)) {
    X509* const certificate = X509_STORE_CTX_get0_cert(store);
    const bool is_peer_port = use == CertificateUse::kClient && strictness == Strictness::kLenient;
    if (is_peer_port && IsFromClientAuthority(certificate)) {
      question->complaint = fmt::format(
          "the certificate of '{}' is a client's, and this is the peer port; use the client port",
          CommonNameOf(certificate));
    }
    return 0;
  }
  question->complaint = Complain(*static_cast<const TrustRules*>(rules), *question,
                                 X509_STORE_CTX_get0_chain(store), X509_STORE_CTX_get0_cert(store));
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

bool IsCertificateFor(X509* certificate, const std::string& host, Strictness strictness) {
  if (IsIpAddress(host)) return X509_check_ip_asc(certificate, host.c_str(), 0) == 1;
  // As Go: names stand among the alternative names, not in the subject.
  unsigned int flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT;
  if (strictness == Strictness::kAsGo) flags |= X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
  return X509_check_host(certificate, host.data(), host.size(), flags, nullptr) == 1;
}

}  // namespace stele::server
