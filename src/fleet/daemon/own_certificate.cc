#include "src/fleet/daemon/own_certificate.h"

#include <filesystem>

#include "absl/time/clock.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/key_pair.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/data.h"

namespace stele::fleet {

absl::StatusOr<std::string> PrepareOwnCertificate(const std::string& stem) {
  std::error_code ignored;
  std::filesystem::create_directory(std::filesystem::path(stem).parent_path(), ignored);
  STELE_TRY_ASSIGN(const pki::KeyPair pair, pki::ReadKeyPair(stem));
  const absl::StatusOr<pki::CertificateFacts> facts = pki::Describe(pair.certificate);
  if (facts.ok() && facts->key_id == pki::IdOfKey(pair.key)) return Sha256Hex(pair.certificate);
  STELE_TRY_ASSIGN(const auto made,
                   pki::NewSigner("stele-agent", absl::Now(), absl::Hours(24 * 365 * 20)));
  STELE_TRY(pki::WriteKeyPair(stem, {made.certificate, made.key}));
  return Sha256Hex(made.certificate);
}

}  // namespace stele::fleet
