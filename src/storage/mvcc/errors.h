// The answers of the store that clients match on: code and text are the wire's.
#pragma once

#include "absl/status/status.h"

namespace stele::storage {

absl::Status CompactedError();
absl::Status FutureRevisionError();
absl::Status EmptyKeyError();
absl::Status KeyNotFoundError();
absl::Status ValueProvidedError();
absl::Status LeaseProvidedError();
absl::Status InvalidSortOptionError();
absl::Status LeaseNotFoundError();
absl::Status LeaseExistsError();
absl::Status LeaseTtlTooLargeError();
absl::Status MemberNotFoundError();
absl::Status PeerUrlExistsError();
absl::Status NotLeaderError();
absl::Status NoSpaceError();
absl::Status TxnAnswerTooLargeError();  // ours: etcd has no bound
absl::Status CorruptError();

// The request had no effect. With this text, Go's client tries another endpoint, even for a write.
inline absl::Status NotServingError() {
  return absl::UnavailableError("there is no connection available");
}

}  // namespace stele::storage
