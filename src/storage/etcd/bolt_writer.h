// Writes a bbolt database (bolt_file.h) front to back from records that come in key order. It holds
// one page for each level of a tree, however large the file is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/storage/file_system.h"

namespace stele::storage {

// After an error, the writer and its file are unusable.
class BoltWriter {
 public:
  // `file` is empty and outlives the writer.
  explicit BoltWriter(WritableFile* file);

  // Adds a record to the current bucket. kInvalidArgument: bbolt allows no such key, or it does not
  // follow the previous one.
  absl::Status Add(std::string_view key, std::string_view value);
  // Names the bucket of the records that were added since the last call. It may be empty.
  absl::Status EndBucket(const std::string& name);
  // Exchanges the current bucket with a second one, so that two can be filled in one pass.
  void SwitchBucket() {
    levels_.swap(other_levels_);
    last_key_.swap(other_last_key_);
  }
  // Completes the file and returns its size. Does not sync it.
  absl::StatusOr<std::uint64_t> Finish();

 private:
  // A record of a leaf, or the first key and page of a branch's child.
  struct Element {
    std::string key;
    std::string value;
    std::uint64_t child = 0;
  };
  // The elements of one level that are not written yet. Level 0 is the leaves.
  struct Level {
    std::vector<Element> elements;
    std::size_t bytes = 0;
  };

  void Push(std::size_t level, Element element);
  void CloseNode(std::size_t level, std::size_t count);
  std::uint64_t WriteNode(std::size_t level, std::size_t count);
  std::uint64_t CloseTree();
  absl::Status Drain();

  WritableFile* const file_;
  std::vector<Level> levels_;
  std::uint32_t leaf_flags_ = 0;
  std::string last_key_;
  std::vector<Level> other_levels_;
  std::string other_last_key_;
  std::map<std::string, std::uint64_t> roots_;  // by bucket
  // NOLINTNEXTLINE(modernize-use-default-member-init): its constant is in the source file
  std::uint64_t next_page_;
  std::string unwritten_;  // the pages before next_page_
};

}  // namespace stele::storage
