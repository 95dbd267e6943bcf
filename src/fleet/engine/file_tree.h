// A private directory whose content containers may change. No operation follows a symbolic link
// below it, so a container cannot lead the agent to a file of the host.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/base/descriptor.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

// Paths are relative, and have no `..`.
class FileTree {
 public:
  // Creates the directory, but not its parents. Only this user may enter it.
  static absl::StatusOr<FileTree> Open(const std::filesystem::path& directory);

  bool Has(const std::string& path) const;
  // Invalid unless it is a regular file.
  Descriptor OpenFile(const std::string& path) const;
  // None unless it is a regular file of at most 1 MiB.
  std::optional<std::string> Read(const std::string& path) const;
  // These create the parents. `like` gives the mode and the owner.
  absl::Status Write(const std::string& path, const std::string& content, const File& like) const;
  absl::Status MakeDirectory(const std::string& path) const;
  absl::Status Rename(const std::string& from, const std::string& to) const;

  // The mode and the owner of a directory or a regular file.
  std::optional<File> AccessOf(const std::string& path) const;
  absl::Status SetDirectoryAccess(const std::string& path, const File& like) const;
  // Does nothing on a file system without extended attributes.
  void SetAttribute(const std::string& path, const char* name, const std::string& value) const;
  // Does nothing unless it is an empty directory.
  void RemoveDirectory(const std::string& path) const;

 private:
  explicit FileTree(Descriptor top) : top_(std::make_shared<const Descriptor>(std::move(top))) {}

  // Invalid after a failure, with errno set.
  Descriptor Enter(const std::filesystem::path& path, const File* creates_like) const;

  std::shared_ptr<const Descriptor> top_;
};

}  // namespace stele::fleet
