// A connection to an endpoint without gRPC: for one HTTP request, or to learn why TLS fails.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/descriptor.h"
#include "src/base/openssl_types.h"
#include "src/client/endpoints.h"
#include "src/client/tls_files.h"

namespace stele::client {

// Errors are the cause alone: Unauthenticated if TLS refused one side, otherwise Unavailable.
class BlockingConnection {
 public:
  // `tls` is null for a plain connection. `timeout` applies to each system call.
  static absl::StatusOr<std::unique_ptr<BlockingConnection>> Open(const Endpoint& endpoint,
                                                                  const TlsFiles* tls,
                                                                  absl::Duration timeout);
  BlockingConnection(const BlockingConnection&) = delete;
  BlockingConnection& operator=(const BlockingConnection&) = delete;
  BlockingConnection(BlockingConnection&&) = delete;
  BlockingConnection& operator=(BlockingConnection&&) = delete;
  ~BlockingConnection() = default;

  absl::Status Send(const std::string& bytes);
  // The next bytes; empty at the end. With TLS 1.3, this is where a client learns that the server
  // has refused its certificate.
  absl::StatusOr<std::string> Receive();

 private:
  explicit BlockingConnection(Descriptor fd) : fd_(std::move(fd)) {}
  absl::Status StartTls(const TlsFiles& tls, const std::string& host);

  const Descriptor fd_;
  server::SslPtr ssl_;
};

}  // namespace stele::client
