// Rewrites JSON that etcd's gateway accepts and protobuf's parser does not.
#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace stele::server {

// The first JSON value of `text`, without line breaks in the base64 of `type`'s bytes fields. Text
// after the value is dropped, unless it is a second message, whose write would be lost in silence.
// REQUIRES: `text` starts with a well-formed value of limited depth.
absl::StatusOr<std::string> ToStrictJson(const google::protobuf::Descriptor& type,
                                         std::string_view text);

}  // namespace stele::server
