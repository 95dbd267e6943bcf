// Sends a tree in passes. It may change during all but the last one, and each pass after the first
// sends only the blocks that differ.
#pragma once

#include <sys/stat.h>

#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/transfer/tree_stream.h"

namespace stele::fleet {

class TreeSender {
 public:
  using Emit = std::function<absl::Status(const TreeMessage&)>;
  // Is called often, with the number of bytes that were read since. Its error ends the pass.
  using OnRead = std::function<absl::Status(int64_t)>;

  // `tops` has the path for each name at the receiver's top.
  TreeSender(text::StringMap tops, Emit emit, OnRead on_read)
      : tops_(std::move(tops)), emit_(std::move(emit)), on_read_(std::move(on_read)) {}

  // After an error, neither the sender nor the receiver can go on.
  absl::Status SendPass(bool is_last);

 private:
  using BlockHashes =
      std::map<int64_t, std::pair<uint64_t, uint64_t>>;  // by offset; no zero blocks
  struct SentFile {
    ino_t inode = 0;
    int64_t changed_ns = 0;  // 0 if a change might not have raised it
    BlockHashes blocks = {};
  };

  absl::Status SendEntry(int parent, const std::string& source, const std::string& name);
  absl::Status SendDirectory(int handle, const struct stat& about);
  absl::Status SendFile(int handle, const struct stat& about);
  absl::Status SendBlocks(int file, int64_t size, BlockHashes& blocks);
  std::string Where() const;

  const text::StringMap tops_;
  const Emit emit_;
  const OnRead on_read_;
  bool is_last_ = false;
  text::Strings path_;                      // of the present entry
  std::map<std::string, SentFile> before_;  // by path
  std::map<std::string, SentFile> sent_;
  std::map<std::pair<dev_t, ino_t>, text::Strings> linked_;
};

}  // namespace stele::fleet
