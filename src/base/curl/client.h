// Sends HTTP requests with libcurl, one at a time, and keeps the connection between them.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/curl/library.h"

namespace stele::curl {

struct Request {
  std::string url;
  std::vector<std::string> headers = {};
  std::string ca_file = {};  // empty: $SSL_CERT_FILE, or else the system's CAs
  // A transfer that moves less than so many bytes a second for `stall` fails. Zero: it never does.
  std::int64_t speed_min = 1;
  absl::Duration stall = absl::ZeroDuration();
  // Both end the transfer by returning false. `on_tick` is called about once a second at least.
  std::function<bool(std::string_view)> on_data = {};
  std::function<bool()> on_tick = [] { return true; };
  // If set, it alone judges the server's certificate and name.
  std::function<bool(X509_STORE_CTX*)> verify_server = {};
  std::function<void(SSL_CTX*)> prepare_tls = [](SSL_CTX*) {};  // only with `verify_server`
};

struct Outcome {
  CURLcode code = CURLE_OK;
  std::int64_t http_status = 0;
  std::string summary;  // of the code
  std::string detail;   // the summary, if libcurl has no more to say
};

class Client {
 public:
  static absl::StatusOr<std::unique_ptr<Client>> Create();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  // A further option, for the next request only.
  template <class Value>
  void Set(CURLoption option, Value value) {
    library_.set(handle_, option, value);
  }
  Outcome Perform(Request request);

  // For the callbacks. The length is negative if it is unknown.
  std::int64_t HttpStatus() const;
  std::int64_t ContentLength() const;

 private:
  Client(const CurlLibrary& library, CURL* handle) : library_(library), handle_(handle) {}

  const CurlLibrary& library_;
  CURL* const handle_;
};

}  // namespace stele::curl
