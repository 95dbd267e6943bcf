// Small files in the agent's directory and in /proc.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/status.h"

namespace stele {

// Empty if the file cannot be read.
std::string ContentOf(const std::filesystem::path& path);

// Readers see the old content or the new one. Creates the directory. Does not sync.
absl::Status WriteAtomically(const std::filesystem::path& path, const std::string& content,
                             int mode = 0600);
// The same with mode 0600, and durable on return.
absl::Status WriteDurably(const std::filesystem::path& path, const std::string& content);

// Makes everything durable that was written to the file system of `path`.
absl::Status SyncFileSystem(const std::filesystem::path& path);

// `what`, and the text of errno.
absl::Status SystemError(const std::string& what);

}  // namespace stele
