// The XML of S3's responses.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::archive {

// One page of ListObjectsV2.
struct S3Listing {
  std::vector<std::string> keys;
  std::vector<std::string> cold_keys;  // those of `keys` that must be thawed before a read
  std::vector<std::string> folders;
  std::string next_token;  // empty on the last page
};

// A document that is cut short, or is no listing, is an error and never a shorter list.
absl::StatusOr<S3Listing> ParseS3Listing(std::string_view xml);

// The code of an error document, such as "NoSuchBucket", or "". The other fields can repeat the
// request's credentials.
std::string S3ErrorCode(std::string_view xml);

// The text of the first element at a path such as "/Error/Message", or "".
std::string XmlText(std::string_view xml, const std::string& path);

}  // namespace stele::archive
