#include "src/client/tls_credentials.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace stele::client {
namespace {

// Debian's ca-certificates. gRPC would take a list of its own instead.
constexpr char kSystemAuthorities[] = "/etc/ssl/certs/ca-certificates.crt";

struct PemTexts {
  std::string authorities;
  std::string certificate;
  std::string key;
};

absl::StatusOr<PemTexts> ReadFiles(const TlsOptions& options) {
  if (options.certificate_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError("a certificate and its key must be given together");
  }
  PemTexts texts;
  const std::string authorities =
      options.ca_file.empty() ? std::string(kSystemAuthorities) : options.ca_file;
  const std::pair<const std::string*, std::string*> wanted[] = {
      {&authorities, &texts.authorities},
      {&options.certificate_file, &texts.certificate},
      {&options.key_file, &texts.key}};
  for (const auto& [path, text] : wanted) {
    const bool needless = path->empty() || (options.skip_verify && options.ca_file.empty() &&
                                            text == &texts.authorities);
    if (needless) continue;
    absl::StatusOr<std::string> read = ReadPemFile(*path);
    if (!read.ok()) return read.status();
    *text = *std::move(read);
  }
  return texts;
}

std::shared_ptr<grpc::ChannelCredentials> TrustingAnybody(const PemTexts& texts) {
  namespace tls = grpc::experimental;
  tls::TlsChannelCredentialsOptions options;
  options.set_verify_server_certs(false);
  options.set_check_call_host(false);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  if (!texts.certificate.empty()) {
    options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
        std::vector<tls::IdentityKeyCertPair>{{texts.key, texts.certificate}}));
    options.watch_identity_key_cert_pairs();
  }
  return tls::TlsCredentials(options);
}

}  // namespace

bool UsesTls(const TlsOptions& options, const Endpoint& endpoint) {
  if (endpoint.scheme != Scheme::kNone) return endpoint.scheme == Scheme::kHttps;
  return options.for_bare_endpoints || !options.ca_file.empty() ||
         !options.certificate_file.empty() || !options.key_file.empty();
}

absl::StatusOr<std::string> ReadPemFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text((std::istreambuf_iterator<char>(file)), std::istreambuf_iterator<char>());
  if (file.is_open() && !file.bad() && !text.empty()) return text;
  return absl::InvalidArgumentError(
      absl::StrCat(path, file.is_open() ? ": contains no valid PEM data"
                                        : absl::StrCat(": ", std::strerror(errno))));
}

absl::StatusOr<std::shared_ptr<grpc::ChannelCredentials>> MakeTlsCredentials(
    const TlsOptions& options) {
  absl::StatusOr<PemTexts> texts = ReadFiles(options);
  if (!texts.ok()) return texts.status();
  if (options.skip_verify) return TrustingAnybody(*texts);
  return grpc::SslCredentials({texts->authorities, texts->key, texts->certificate});
}

}  // namespace stele::client
