#include "src/fleet/daemon/own_certificate.h"

#include <filesystem>

#include "absl/time/clock.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/key_pair.h"
#include "src/fleet/model/data.h"

namespace stele::fleet {

absl::StatusOr<std::string> PrepareOwnCertificate(const std::string& stem) {
  std::error_code ignored;
  std::filesystem::create_directory(std::filesystem::path(stem).parent_path(), ignored);
  const absl::StatusOr<pki::KeyPair> pair = pki::ReadKeyPair(stem);
  if (!pair.ok()) return pair.status();
  const absl::StatusOr<pki::CertificateFacts> facts = pki::Describe(pair->certificate);
  if (facts.ok() && facts->key_id == pki::IdOfKey(pair->key)) return Sha256Hex(pair->certificate);
  const auto made = pki::NewSigner("stele-agent", absl::Now(), absl::Hours(24 * 365 * 20));
  if (!made.ok()) return made.status();
  const absl::Status written = pki::WriteKeyPair(stem, {made->certificate, made->key});
  if (!written.ok()) return written;
  return Sha256Hex(made->certificate);
}

}  // namespace stele::fleet
