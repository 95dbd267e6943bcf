#include "src/fleet/system/files.h"

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace stele::fleet {

std::string ContentOf(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path, std::ios::binary).rdbuf();
  return text.str();
}

absl::Status WriteAtomically(const std::filesystem::path& path, const std::string& content,
                             int mode) {
  namespace fs = std::filesystem;
  const fs::path temporary = path.string() + ".new";
  std::error_code error;
  fs::create_directories(path.parent_path(), error);
  std::ofstream file(temporary, std::ios::binary | std::ios::trunc);
  if (file) fs::permissions(temporary, static_cast<fs::perms>(mode), error);
  file << content;
  file.close();
  if (!file) error.assign(errno, std::generic_category());
  if (!error) fs::rename(temporary, path, error);
  if (!error) return absl::OkStatus();
  return absl::UnknownError(absl::StrCat("cannot write ", path.string(), ": ", error.message()));
}

}  // namespace stele::fleet
