#include "src/server/maintenance/held_tables.h"

#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

std::int64_t HeldBytes(const std::string& stores_dir) {
  storage::PosixFileSystem fs;
  const std::vector<std::string> none;
  std::map<ino_t, std::int64_t> sizes;
  std::set<ino_t> in_stores;
  for (const std::string& name : fs.List(stores_dir).value_or(none)) {
    const std::string dir = absl::StrCat(stores_dir, "/", name, "/");
    const bool is_copy = name.starts_with("backup-") || name.starts_with("archive-") ||
                         name.starts_with("outgoing-");
    for (const std::string& file : fs.List(dir).value_or(none)) {
      struct stat facts {};
      if (!file.ends_with(".sst") || stat((dir + file).c_str(), &facts) != 0) continue;
      sizes[facts.st_ino] = facts.st_size;
      if (!is_copy) in_stores.insert(facts.st_ino);
    }
  }
  std::int64_t held = 0;
  for (const auto& [inode, size] : sizes) held += in_stores.contains(inode) ? 0 : size;
  return held;
}

}  // namespace

absl::Status AwaitHeldTables(const std::string& stores_dir) {
  constexpr int kPolls = 30;
  constexpr std::int64_t kMiB = std::int64_t{1} << 20U;
  std::int64_t held = 0;
  for (int poll = 0; poll < kPolls; ++poll) {
    held = HeldBytes(stores_dir);
    if (held < 4 * kMiB) return absl::OkStatus();
    absl::SleepFor(absl::Milliseconds(100));
  }
  return absl::AbortedError(absl::StrCat("a backup or snapshot in progress still holds ",
                                         held / kMiB,
                                         " MiB of old files, which are freed when it ends"));
}

}  // namespace stele::server
