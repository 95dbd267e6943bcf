// AWS's signature version 4. Pure. Some releases of libcurl sign queries wrongly.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "src/features/backup/archive/s3_credentials.h"

namespace stele::archive {

std::string UriEncoded(std::string_view text, bool keeps_slashes);

struct RequestToSign {
  std::string method;
  std::string path;                            // encoded
  std::string query;                           // encoded and sorted by name
  std::map<std::string, std::string> headers;  // with `host`; names are in lower case
  std::string_view body = {};
  std::string service = "s3";
};

// All header lines of the request, with those of the signature.
std::vector<std::string> SignedHeaders(RequestToSign request, const S3Credentials& keys,
                                       const std::string& region, absl::Time now);

}  // namespace stele::archive
