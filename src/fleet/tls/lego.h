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

// Creates `directory` for lego's files, and removes it again.
absl::StatusOr<Issued> RunLego(const TlsSettings& settings, const std::string& account_key,
                               const std::string& domain, const std::filesystem::path& directory,
                               absl::Duration timeout);

// The cause in the end of lego's log. Pure.
std::string LegoProblem(const std::string& log);

}  // namespace stele::fleet::tls
