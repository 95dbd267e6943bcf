// The keys of an S3 account, from where the AWS tools keep them.
#pragma once

#include <map>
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

// The values go into HTTP headers. The error continues a sentence about their source.
absl::StatusOr<S3Credentials> CheckS3Credentials(S3Credentials found);

// All settings of the profile AWS_PROFILE, with names in lower case. They are from `path` or, if
// that is empty, from the credentials file and the configuration file of the AWS tools.
using S3Profile = std::map<std::string, std::string>;
S3Profile ReadS3Profile(const std::string& path);
S3Profile ReadS3Profile(const std::string& path, const std::string& name);
absl::StatusOr<S3Credentials> KeysIn(S3Profile profile);

// The URL of one of AWS's services, such as `s3`.
std::string AwsEndpoint(const std::string& service, const std::string& region);

// The value of an environment variable, or "".
std::string Environment(const char* name);

}  // namespace stele::archive
