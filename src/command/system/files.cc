#include "src/command/system/files.h"

#include <fcntl.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"

namespace stele {

std::string ContentOf(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

namespace {

absl::Status WriteWithDirectory(const std::filesystem::path& path, const std::string& content,
                                const FileOptions& options) {
  std::error_code error;
  std::filesystem::create_directories(path.parent_path(), error);
  if (ReplaceWholeFile(path, content, options)) return absl::OkStatus();
  if (!error) error.assign(errno, std::generic_category());
  return absl::UnknownError(absl::StrCat("cannot write ", path.string(), ": ", error.message()));
}

}  // namespace

absl::Status WriteAtomically(const std::filesystem::path& path, const std::string& content,
                             int mode) {
  return WriteWithDirectory(path, content, {.mode = static_cast<mode_t>(mode), .syncs = false});
}

absl::Status WriteDurably(const std::filesystem::path& path, const std::string& content) {
  return WriteWithDirectory(path, content, {});
}

absl::Status SyncFileSystem(const std::filesystem::path& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return file && syncfs(file.get()) == 0 ? absl::OkStatus()
                                         : SystemError("cannot sync " + path.string());
}

absl::Status SystemError(const std::string& what) {
  const std::string reason = std::generic_category().message(errno);
  return absl::UnknownError(absl::StrCat(what, ": ", reason));
}

}  // namespace stele
