// The keys of an S3 account, from where the AWS tools keep them.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::archive {

struct S3Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;
};

// Takes the format of ~/.aws/credentials, or lines such as `AWS_ACCESS_KEY_ID=...`. A file with
// only one profile may give it any name. Errors quote nothing of the text. Pure.
absl::StatusOr<S3Credentials> ParseS3Credentials(const std::string& text,
                                                 const std::string& profile);

// From `path`. If that is empty: from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, else from the
// file AWS_SHARED_CREDENTIALS_FILE, else from ~/.aws/credentials.
absl::StatusOr<S3Credentials> ReadS3Credentials(const std::string& path);

// The value of an environment variable, or "".
std::string Environment(const char* name);

}  // namespace stele::archive
