#include "src/fleet/update/progress_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace stele::fleet::update {
namespace {

bool SyncPath(const std::filesystem::path& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool synced = fsync(file) == 0;
  close(file);
  return synced;
}

}  // namespace

absl::StatusOr<Progress> LoadProgress(const std::filesystem::path& path) {
  const std::ifstream file(path);
  if (!file && errno == ENOENT) return Progress();
  if (!file) return absl::UnknownError(std::generic_category().message(errno));
  std::ostringstream text;
  text << file.rdbuf();
  return DecodeProgress(text.str());
}

absl::Status SaveProgress(const std::filesystem::path& path, const Progress& progress) {
  const std::string temporary = path.string() + ".new";
  std::ofstream file(temporary, std::ios::trunc);
  // The URL of the bundle may hold a secret.
  std::error_code ignored;
  std::filesystem::permissions(temporary, static_cast<std::filesystem::perms>(0600), ignored);
  file << Encode(progress) << '\n';
  file.close();
  if (file && SyncPath(temporary) && rename(temporary.c_str(), path.c_str()) == 0 &&
      SyncPath(path.parent_path())) {
    return absl::OkStatus();
  }
  return absl::UnknownError(
      absl::StrCat("cannot write ", path.string(), ": ", std::generic_category().message(errno)));
}

}  // namespace stele::fleet::update
