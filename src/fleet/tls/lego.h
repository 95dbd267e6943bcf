// Orders one certificate with lego. The hosts' proxies answer the challenge.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/store/tls_records.h"

namespace stele::fleet::tls {

// Both in PEM.
struct Issued {
  std::string chain;
  std::string key;
};

// Creates `directory` for lego's files, and removes it again. NotFound if the CA has no
// account for the key, and this lego registers only a key of its own.
absl::StatusOr<Issued> RunLego(const TlsSettings& settings, const std::string& account_key,
                               const std::string& domain, const std::filesystem::path& directory,
                               absl::Duration timeout);

// For that case: makes an account, and returns its key.
absl::StatusOr<std::string> RegisterWithLego(const TlsSettings& settings,
                                             const std::filesystem::path& directory,
                                             absl::Duration timeout);

// The cause in the end of lego's log. Pure.
std::string LegoProblem(const std::string& log);

}  // namespace stele::fleet::tls
