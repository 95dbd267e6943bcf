// The TLS files of an HTTP server, which are read again for each connection. Thread-safe.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/base/openssl_types.h"

namespace stele::http {

// PEM files. Without a certificate there is no TLS.
struct TlsPaths {
  std::string certificate = {};
  std::string key = {};
  std::string client_authorities = {};  // if set, clients need a certificate from one of them
};

class ServerTls {
 public:
  ServerTls(TlsPaths paths, std::function<void(const std::string&)> warn)
      : paths_(std::move(paths)), warn_(std::move(warn)) {}

  // Must succeed once before NewSession. InvalidArgument names the file.
  absl::Status Load();

  // Uses the files as they are now. While they are unusable, as between the renewal of a
  // certificate and that of its key, it warns once and uses the last ones that worked.
  server::SslPtr NewSession();

 private:
  const TlsPaths paths_;
  const std::function<void(const std::string&)> warn_;
  std::mutex mutex_;
  server::SslContextPtr context_;  // guarded by mutex_
  absl::Status last_result_;       // guarded by mutex_
};

}  // namespace stele::http
