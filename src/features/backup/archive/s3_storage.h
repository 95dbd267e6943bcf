// Objects in a bucket of S3 or a compatible service.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "src/features/backup/archive/object_storage.h"

namespace stele::archive {

inline constexpr char kDefaultRegion[] = "us-east-1";

struct S3Options {
  std::string bucket;
  std::string prefix;    // empty, or ends with `/`
  std::string endpoint;  // without a final `/`; empty for AWS
  std::string region;
  std::string credentials_file;  // read for each request, so that keys can be rotated
  std::string ca_file;
  std::string encryption;  // as BackupConfig.s3_encryption
  bool is_virtual_hosted = false;
  bool uses_instance_role = false;
  // The region is only a profile's, so kDefaultRegion is tried if the server refuses it.
  bool is_region_guessed = false;
  // The rest is as in Access.
  bool trusts_credentials_file = false;
  bool hides_cold_objects = false;
  std::function<void(const absl::Status&)> on_outage;
  // Of a request that fails for a reason that may pass.
  int attempts = 1;
  // Ends running requests within a second.
  std::function<bool()> is_cancelled = [] { return false; };
};

absl::StatusOr<std::unique_ptr<ObjectStorage>> OpenS3Storage(S3Options options);

}  // namespace stele::archive
