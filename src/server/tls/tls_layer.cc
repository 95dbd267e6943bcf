#include "src/server/tls/tls_layer.h"

#include <openssl/x509.h>

#include <ctime>
#include <optional>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/raft/check.h"
#include "src/server/tls/tls_stream.h"

namespace stele::server {
namespace {

std::vector<const TlsFile*> GivenFiles(const TlsPolicy& policy) {
  std::vector<const TlsFile*> given;
  for (const TlsFile* file :
       {&policy.certificate, &policy.key, &policy.authorities, &policy.revocations}) {
    if (!file->path.empty()) given.push_back(file);
  }
  return given;
}

std::vector<std::string> PathsOf(const std::vector<const TlsFile*>& files) {
  std::vector<std::string> paths;
  paths.reserve(files.size());
  for (const TlsFile* file : files) paths.push_back(file->path);
  return paths;
}

}  // namespace

TlsLayer::TlsLayer(TlsPolicy policy, TlsRole role)
    : policy_(std::move(policy)),
      role_(role),
      given_(GivenFiles(policy_)),
      files_(PathsOf(given_)) {}

absl::StatusOr<std::shared_ptr<TlsLayer>> TlsLayer::Open(TlsPolicy policy, TlsRole role) {
  std::shared_ptr<TlsLayer> layer(new TlsLayer(std::move(policy), role));
  layer->files_.Look();
  // Nothing of such a policy can be wrong, and its links may all be plain: then OpenSSL, which
  // takes some MiB, is never woken.
  if (layer->given_.empty() && layer->policy_.cipher_suites.empty()) return layer;
  if (absl::Status status = layer->Load(); !status.ok()) return status;
  return layer;
}

TlsFileBytes TlsLayer::FileBytes() const {
  const auto bytes_of = [this](const TlsFile& file) -> std::optional<absl::StatusOr<std::string>> {
    for (std::size_t i = 0; i < given_.size(); ++i) {
      if (given_[i] == &file) return files_.contents()[i];
    }
    return std::nullopt;
  };
  return {.certificate = bytes_of(policy_.certificate),
          .key = bytes_of(policy_.key),
          .authorities = bytes_of(policy_.authorities),
          .revocations = bytes_of(policy_.revocations)};
}

absl::Status TlsLayer::Load() {
  absl::StatusOr<std::shared_ptr<const TlsContext>> next =
      MakeTlsContext(policy_, role_, FileBytes());
  if (!next.ok()) return next.status();
  current_ = *std::move(next);
  return absl::OkStatus();
}

std::shared_ptr<const TlsContext> TlsLayer::Current() {
  const std::lock_guard lock(mutex_);
  if (current_ == nullptr) STELE_CHECK(Load().ok());
  if (!files_.Look()) return current_;
  absl::Status status = Load();
  // A renewal may have come between reading the certificate and reading its key.
  if (!status.ok() && files_.Look()) status = Load();
  if (status.ok()) {
    spdlog::info("TLS of the {}: reloaded the changed files for new connections", policy_.name);
  } else {
    spdlog::error("TLS of the {}: cannot use the changed files, keeping the previous ones: {}",
                  policy_.name, std::string(status.message()));
  }
  return current_;
}

absl::Time TlsLayer::CertificateEnd() {
  return EndOf(SSL_CTX_get0_certificate(Current()->ssl.get()));
}

std::unique_ptr<ByteStream> TlsLayer::Wrap(std::unique_ptr<ByteStream> lower,
                                           const std::string& other) {
  TlsStream::HandshakeFailed failed;
  // A dialer's failures are told by whoever dials.
  if (role_ == TlsRole::kListener) {
    failed = [name = policy_.name, endpoint = policy_.endpoint, other,
              pace = failures_](std::string_view cause) {
      const std::optional<std::uint64_t> left_out = pace->Admit(MonotonicNow());
      if (!left_out) return;
      if (*left_out > 0) spdlog::warn("TLS of the {}: {} more handshakes failed", name, *left_out);
      // Scripts wait for the first words, which are etcd's.
      spdlog::warn("rejected connection on {} endpoint: TLS handshake with {} failed: {}", endpoint,
                   other, cause);
    };
  }
  const std::string& verified = policy_.server_name.empty() ? other : policy_.server_name;
  return TlsStream::Make(role_, Current(), std::move(lower), verified, std::move(failed));
}

}  // namespace stele::server
