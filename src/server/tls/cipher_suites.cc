#include "src/server/tls/cipher_suites.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "fmt/format.h"

namespace stele::server {
namespace {

// AES-128 comes first, as in etcd.
constexpr char kSafe[] = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";

constexpr std::array<std::string_view, 5> kBrokenSuites = {
    "TLS_RSA_WITH_RC4_128_SHA", "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
    "TLS_ECDHE_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
    "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};

// IANA's name of what Go's older programs call by a shorter one.
std::string FullName(const std::string& name) {
  constexpr std::string_view kShort = "_WITH_CHACHA20_POLY1305";
  return name.ends_with(kShort) ? name + "_SHA256" : name;
}

const SSL_CIPHER* FindCipher(const SSL* ssl, const std::string& name) {
  const STACK_OF(SSL_CIPHER)* all = SSL_get_ciphers(ssl);
  for (int i = 0; i < sk_SSL_CIPHER_num(all); ++i) {
    const SSL_CIPHER* cipher = sk_SSL_CIPHER_value(all, i);
    const char* standard = SSL_CIPHER_standard_name(cipher);
    if (standard != nullptr && name == standard) return cipher;
  }
  return nullptr;
}

void Append(std::string* list, const char* name) {
  if (!list->empty()) *list += ':';
  *list += name;
}

}  // namespace

absl::StatusOr<CipherLists> ChooseCiphers(const std::vector<std::string>& names) {
  CipherLists lists;
  if (names.empty()) {
    lists.tls12 = kSafe;
    return lists;
  }
  // All that this library could do.
  const SslContextPtr context(SSL_CTX_new(TLS_method()));
  SSL_CTX_set_cipher_list(context.get(), "ALL");
  const SslPtr ssl(SSL_new(context.get()));
  for (const std::string& name : names) {
    if (std::ranges::find(kBrokenSuites, name) != kBrokenSuites.end()) {
      lists.not_offered.push_back(name);
      continue;
    }
    const SSL_CIPHER* cipher = FindCipher(ssl.get(), FullName(name));
    if (cipher == nullptr) {
      return absl::InvalidArgumentError(fmt::format("unexpected TLS cipher suite '{}'", name));
    }
    const bool is_tls13 = std::string_view(SSL_CIPHER_get_version(cipher)) == "TLSv1.3";
    Append(is_tls13 ? &lists.tls13 : &lists.tls12, SSL_CIPHER_get_name(cipher));
  }
  if (lists.tls12.empty()) lists.tls12 = kSafe;
  return lists;
}

}  // namespace stele::server
