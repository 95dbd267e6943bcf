#include "src/storage/member/set_aside.h"

#include <filesystem>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

namespace stele::server {

std::string FreePath(storage::FileSystem* fs, const std::string& path) {
  std::string free = path;
  for (int number = 1; fs->Exists(free); ++number) free = absl::StrCat(path, "-", number);
  return free;
}

absl::Status SetAside(storage::FileSystem* fs, const std::string& dir, const std::string& target) {
  const std::string parent = std::filesystem::path(target).parent_path();
  absl::Status status;
  if (fs->Exists(target)) {
    status = fs->Rename(target, FreePath(fs, target));
    if (status.ok()) status = fs->SyncDir(parent);
  }
  if (status.ok()) status = fs->Rename(dir, target);
  return status.ok() ? fs->SyncDir(parent) : status;
}

std::vector<std::string> ListSetAside(storage::FileSystem* fs, const std::string& target) {
  const std::string parent = std::filesystem::path(target).parent_path();
  const std::string kind = std::filesystem::path(target).filename();
  std::vector<std::string> paths;
  for (const std::string& name : fs->List(parent).value_or(std::vector<std::string>())) {
    if (name == kind || name.starts_with(kind + "-")) {
      paths.push_back(absl::StrCat(parent, "/", name));
    }
  }
  return paths;
}

}  // namespace stele::server
