// What a store has and etcd's format lacks, in two buckets that etcd ignores
// (docs/internals/backup_format.md).
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/mvcc/change_stamp.h"

namespace stele::storage {

inline constexpr char kOwnMetaBucket[] = "stele_meta";
inline constexpr char kOwnStampsBucket[] = "stele_stamps";

// Whether a record of Family::kMeta belongs in kOwnMetaBucket. The others follow from etcd's
// buckets.
bool IsOwnMetaKey(std::string_view key);

// Whether the file has the two buckets, and they are current. A database that etcd has restored
// keeps them while its keys change.
absl::StatusOr<bool> HasCurrentOwnRecords(const BoltFile& file);

// A value of kOwnStampsBucket holds the stamps of consecutive records of the bucket "key".
void AppendToStampChunk(const ChangeStamp& stamp, std::string* chunk);

// Holds the chunks of a file in memory. kDataLoss: the file is corrupt.
class StampReader {
 public:
  absl::Status Load(const BoltFile& file);
  // The texts of the stamp are valid until the next call.
  absl::StatusOr<ChangeStamp> Next();

 private:
  std::deque<std::string> chunks_;
  std::size_t offset_ = 0;  // in the first chunk
};

}  // namespace stele::storage
