#include "src/features/backup/place.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "spdlog/spdlog.h"
#include "src/base/sha256.h"
#include "src/base/text/text_file.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/replace_file.h"

namespace stele::server {
namespace {

std::string PlaceOf(const std::string& directory) {
  struct statx found {};
  if (statx(AT_FDCWD, directory.c_str(), 0, STATX_INO | STATX_BTIME, &found) != 0) return "";
  return Sha256Of(absl::StrCat(found.stx_ino, " ", found.stx_btime.tv_sec, " ",
                               found.stx_btime.tv_nsec, " ",
                               text::ReadTextFile("/etc/machine-id").value_or("")))
      .substr(0, 8);
}

}  // namespace

StorePlace::StorePlace(storage::FileSystem* files, std::string store_dir)
    : files_(files), dir_(std::move(store_dir)), id_(PlaceOf(dir_)) {
  if (!id_.empty()) recorded_ = files_->ReadAll(dir_ + "/" + kPlaceName).value_or("");
}

void StorePlace::Record() {
  if (std::exchange(recorded_, id_) == id_) return;
  if (const absl::Status status = storage::ReplaceFile(files_, dir_, kPlaceName, id_);
      !status.ok()) {
    spdlog::warn("backup: a copy of this data directory may go unnoticed until the next start: {}",
                 std::string(status.message()));
  }
}

}  // namespace stele::server
