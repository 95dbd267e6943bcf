// Finds the keys for a request: static ones, or temporary ones from a program, a web identity, a
// container's endpoint or the instance's role.
#pragma once

#include <mutex>
#include <optional>

#include "absl/time/time.h"
#include "src/features/backup/archive/s3_credentials.h"
#include "src/features/backup/archive/s3_storage.h"

namespace stele::archive {

// Thread-safe.
class CredentialSource {
 public:
  // `options` outlives this object.
  explicit CredentialSource(const S3Options* options) : options_(*options) {}

  // Static keys are read each time. Temporary ones are renewed after half of their life.
  absl::StatusOr<S3Credentials> Get();
  // After the server has refused the keys. Returns whether they were temporary.
  bool Forget();

 private:
  const S3Options& options_;
  std::mutex mutex_;  // guards what follows
  std::optional<S3Credentials> temporary_;
  absl::Time renew_at_;  // monotonic
  absl::Time expires_;   // monotonic
};

}  // namespace stele::archive
