// The messages that copy a directory tree. They describe a depth-first walk and have no paths, so
// neither side ever follows a symbolic link. They go one way only: the sender remembers what it
// sent.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/base/text/strings.h"

namespace stele::fleet {

struct TreeMessage {
  enum class Kind : int64_t {
    kDirectory,  // enters `name`, and removes all but `words` from it
    kNewFile,    // enters an empty file `name` of `number` bytes
    kFile,       // enters the file of the pass before, and gives it `number` bytes
    kData,       // `name` is the bytes at the offset `number`
    kLeave,      // sets the attributes of what was last entered
    kSpecial,    // a symbolic link to `words[0]`, or the device `number`, or a pipe
    kHardLink,   // to the file that `words` leads to from the top
  };

  Kind kind = Kind::kLeave;
  std::string name = {};
  int64_t number = 0;
  text::Strings words = {};
  int64_t mode = 0;
  int64_t uid = 0;
  int64_t gid = 0;
  int64_t modified_ns = 0;
  text::StringMap attributes = {};  // extended ones, which include ACLs
};

std::string Encode(const TreeMessage& message);
absl::StatusOr<TreeMessage> DecodeTreeMessage(std::string_view bytes);

// A path for an open file, or for an entry of an open directory.
std::string PathThrough(int descriptor, const std::string& name = "");
absl::StatusOr<text::Strings> NamesIn(int directory);
// Without SELinux labels, which belong to the host.
text::StringMap ExtendedAttributesOf(int descriptor);

// Fails if the file system is so full that more would endanger the containers on it.
absl::Status CheckFreeSpace(const std::string& path);

}  // namespace stele::fleet
