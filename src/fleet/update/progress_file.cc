#include "src/fleet/update/progress_file.h"

#include <cerrno>
#include <fstream>
#include <sstream>
#include <system_error>

#include "src/command/system/files.h"

namespace stele::fleet::update {

absl::StatusOr<Progress> LoadProgress(const std::filesystem::path& path) {
  const std::ifstream file(path);
  if (!file && errno == ENOENT) return Progress();
  if (!file) return absl::UnknownError(std::generic_category().message(errno));
  std::ostringstream text;
  text << file.rdbuf();
  return DecodeProgress(text.str());
}

absl::Status SaveProgress(const std::filesystem::path& path, const Progress& progress) {
  return WriteDurably(path, Encode(progress) + '\n');  // the URL of the bundle may hold a secret
}

}  // namespace stele::fleet::update
