// A database file of bbolt, read only: etcd keeps its store in one (member/snap/db) and sends it as
// its snapshot. A tree of pages for each bucket; the layout is that of bbolt 1.3 (page.go,
// bucket.go, db.go), which etcd has had since 3.0. All of etcd's buckets are at the top.
//
// Pages carry no checksums, so every number in them is doubted: a damaged file is kDataLoss.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::storage {

class BoltFile {
 public:
  // Whether there is such a file at `path`, whole or not.
  static bool IsAt(FileSystem* fs, const std::string& path);
  // `fs` outlives the object.
  static absl::StatusOr<BoltFile> Open(FileSystem* fs, const std::string& path);

  // By name: what a bucket's own record holds.
  const std::map<std::string, std::string, std::less<>>& buckets() const { return buckets_; }
  // The records of a bucket in the order of their keys; none if there is no such bucket. A failure
  // of `visit` ends it and is the result.
  using Visit = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;
  absl::Status ForEach(std::string_view bucket, Visit visit) const;
  // Of all pages that were ever in use, in bytes.
  std::uint64_t size() const { return page_count_ * page_size_; }
  // The ID of the last committed transaction.
  std::uint64_t transaction() const { return transaction_; }

 private:
  class Walk;

  BoltFile(FileSystem* fs, std::string path) : fs_(fs), path_(std::move(path)) {}
  absl::Status ReadHeads();
  absl::Status ReadBuckets();
  absl::StatusOr<std::string> ReadPages(std::uint64_t first, std::uint64_t count) const;
  absl::Status Damaged(const char* what) const;

  FileSystem* fs_;
  std::string path_;
  std::uint64_t page_size_ = 0;
  std::uint64_t page_count_ = 0;
  std::uint64_t transaction_ = 0;
  std::uint64_t root_page_ = 0;  // of the bucket that holds all others
  std::map<std::string, std::string, std::less<>> buckets_;
};

}  // namespace stele::storage
