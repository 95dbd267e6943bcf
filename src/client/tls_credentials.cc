#include "src/client/tls_credentials.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace stele::client {
namespace {

namespace grpc_tls = grpc::experimental;

// Replaces gRPC's verification, which refuses certificates that etcd's clients accept.
class ServerVerifier final : public grpc_tls::ExternalCertificateVerifier {
 public:
  ServerVerifier(std::shared_ptr<const TlsFiles> files, std::shared_ptr<const TlsIdentity> identity,
                 std::string host)
      : files_(std::move(files)), identity_(std::move(identity)), host_(std::move(host)) {}

  bool Verify(grpc_tls::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*callback*/, grpc::Status* result) override {
    const grpc::string_ref chain = request->peer_cert_full_chain();
    const absl::Status verdict =
        files_->CurrentIdentity() != identity_
            ? absl::UnavailableError("the client's certificate has just been replaced")
            : files_->VerifyServer(std::string(chain.begin(), chain.end()), host_);
    *result = verdict.ok() ? grpc::Status::OK
                           : grpc::Status(grpc::UNAUTHENTICATED, std::string(verdict.message()));
    return true;  // finished; the callback is not needed
  }
  void Cancel(grpc_tls::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const std::shared_ptr<const TlsFiles> files_;
  const std::shared_ptr<const TlsIdentity> identity_;
  const std::string host_;
};

}  // namespace

bool UsesTls(const TlsOptions& options, const Endpoint& endpoint) {
  if (endpoint.scheme != Scheme::kNone) return endpoint.scheme == Scheme::kHttps;
  return options.for_bare_endpoints || !options.ca_file.empty() ||
         !options.certificate_file.empty() || !options.key_file.empty();
}

std::shared_ptr<grpc::ChannelCredentials> MakeTlsCredentials(
    std::shared_ptr<const TlsFiles> files, std::shared_ptr<const TlsIdentity> identity,
    const Endpoint& endpoint) {
  grpc_tls::TlsChannelCredentialsOptions options;
  const std::shared_ptr<const TlsAuthorities> authorities = files->CurrentAuthorities();
  const std::string& roots = authorities->pem;
  std::vector<grpc_tls::IdentityKeyCertPair> pairs;
  if (!identity->certificate.empty()) pairs.push_back({identity->key, identity->certificate});
  if (!roots.empty() || !pairs.empty()) {
    options.set_certificate_provider(
        std::make_shared<grpc_tls::StaticDataCertificateProvider>(roots, pairs));
  }
  // Without roots of ours, gRPC would load its own, although it verifies nothing with them.
  if (!roots.empty()) options.watch_root_certs();
  if (!pairs.empty()) options.watch_identity_key_cert_pairs();
  // Only gRPC's own check runs before the client's certificate is sent. The certificates of a
  // managed cluster are known to pass it.
  options.set_verify_server_certs(authorities->is_all_managed);
  options.set_check_call_host(false);
  options.set_certificate_verifier(grpc_tls::ExternalCertificateVerifier::Create<ServerVerifier>(
      std::move(files), std::move(identity), endpoint.Host()));
  return grpc_tls::TlsCredentials(options);
}

}  // namespace stele::client
