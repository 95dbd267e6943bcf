// One blocking HTTP request, by libcurl.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele {

struct HttpCall {
  std::string method = "GET";
  std::string url;
  std::string unix_socket = {};                   // connect here instead of to the URL's host
  std::string json = {};                          // the body, if any
  absl::Duration timeout = absl::ZeroDuration();  // zero: none
  absl::Duration silence = absl::ZeroDuration();  // give up after this long without data
  std::string header = {};                        // of a POST, as `NAME: VALUE`
  bool connect_only = false;
  // Gets the body of a 2xx response in pieces, and an empty piece about once a second. Returning
  // false ends the call without an error. Without it, the body is collected.
  std::function<bool(std::string_view)> on_data = nullptr;
  std::string archive = {};   // a tar file that is the body of a POST
  int64_t redirects_max = 0;  // that are followed; one more is a failure, unless this is 0
};

struct HttpResponse {
  int64_t code = 0;
  std::string body;
};

// DeadlineExceeded, or Unavailable for any other failure to get a whole response. No proxy is used.
absl::StatusOr<HttpResponse> Perform(const HttpCall& call);

// For a query or a path segment.
std::string UrlEscaped(const std::string& text);

}  // namespace stele
