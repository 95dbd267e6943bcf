#include "src/storage/free_space.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/descriptor.h"

namespace stele::storage {
namespace {

// A trial write takes all that other users have left, so it is made only when that is very little.
constexpr std::uint64_t kTrialBelowBytes = std::uint64_t{128} << 10U;

// ext4 gives no user its last 2 %, or 4,096 blocks. `f_blocks` lacks the metadata, hence 2.5 %.
std::uint64_t BytesWithReserved(const struct statvfs& disk) {
  const std::uint64_t withheld = std::min<std::uint64_t>(disk.f_blocks / 40, 4096);
  return (disk.f_bfree - std::min<std::uint64_t>(disk.f_bfree, withheld)) * disk.f_frsize;
}

Credentials OwnCredentials() {
  Credentials own{.user = ::geteuid()};
  own.groups.resize(static_cast<std::size_t>(std::max(::getgroups(0, nullptr), 0)));
  if (::getgroups(static_cast<int>(own.groups.size()), own.groups.data()) < 0) own.groups.clear();
  own.groups.push_back(::getegid());
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {};
  own.has_cap_sys_resource = ::syscall(SYS_capget, &header, sets) == 0 &&
                             (sets[0].effective & (1U << CAP_SYS_RESOURCE)) != 0;
  // The initial namespace maps all IDs in one line. A kernel without the file has no other.
  std::ifstream map("/proc/self/uid_map");
  std::uint64_t inside = 0;
  std::uint64_t outside = 0;
  std::uint64_t count = 0;
  own.is_in_user_namespace = map.is_open() && !(map >> inside >> outside >> count &&
                                                count == std::numeric_limits<uid_t>::max());
  return own;
}

std::string SuperblockOptions(dev_t device) {
  const std::string number = absl::StrCat(major(device), ":", minor(device));
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (fields.size() > 3 && fields[2] == number) return fields.back();
  }
  return "";
}

// Remembered for each file system, because a Kubernetes node has thousands of mounts to read.
bool IsEntitledToReservedBlocks(const std::string& path, const struct statvfs& disk) {
  struct stat file {};
  if (::stat(path.c_str(), &file) != 0) return false;
  static auto* const kMutex = new std::mutex;
  static auto* const kKnown = new std::map<std::pair<dev_t, std::uint64_t>, bool>;
  const std::lock_guard lock(*kMutex);
  const auto [known, is_new] = kKnown->try_emplace({file.st_dev, disk.f_fsid});
  if (is_new) {
    known->second = MayUseReservedBlocks(OwnCredentials(), SuperblockOptions(file.st_dev));
  }
  return known->second;
}

// Whether the file system takes so many bytes, in a file without a name. Empty if the trial fails
// for another reason.
std::optional<bool> TakesBytes(const std::string& path, std::size_t bytes) {
  const auto open_in = [](const std::filesystem::path& dir) {
    return Descriptor(::open(dir.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  };
  Descriptor file = open_in(path);
  if (!file && errno == ENOTDIR) file = open_in(std::filesystem::path(path).parent_path());
  if (!file) return std::nullopt;
  const std::string zeros(bytes, '\0');
  const ssize_t written = ::write(file.get(), zeros.data(), bytes);
  if (written < 0 && errno != ENOSPC && errno != EDQUOT) return std::nullopt;
  return std::cmp_equal(written, bytes);
}

}  // namespace

bool MayUseReservedBlocks(const Credentials& process, const std::string& mount_options) {
  uid_t user = 0;
  gid_t group = 0;
  for (absl::string_view option : absl::StrSplit(mount_options, ',')) {
    if (absl::ConsumePrefix(&option, "resuid=") && !absl::SimpleAtoi(option, &user)) return false;
    if (absl::ConsumePrefix(&option, "resgid=") && !absl::SimpleAtoi(option, &group)) return false;
  }
  return !process.is_in_user_namespace &&
         (process.has_cap_sys_resource || process.user == user ||
          (group != 0 && std::ranges::contains(process.groups, group)));
}

std::uint64_t AvailableBytes(const std::string& path, const struct statvfs& disk) {
  const std::uint64_t for_all = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  const std::uint64_t with_reserved = BytesWithReserved(disk);
  struct statfs kind {};
  if (with_reserved <= for_all || ::statfs(path.c_str(), &kind) != 0) return for_all;
  const bool is_ext4 = kind.f_type == EXT4_SUPER_MAGIC;
  // An overlay hides the file system below it, and writes with the credentials of its creator.
  if (!is_ext4 && kind.f_type != OVERLAYFS_SUPER_MAGIC) return for_all;
  std::optional<bool> may_use;
  if (for_all < kTrialBelowBytes) may_use = TakesBytes(path, for_all + kTrialBelowBytes);
  if (!may_use) may_use = is_ext4 && IsEntitledToReservedBlocks(path, disk);
  return *may_use ? with_reserved : for_all;
}

std::uint64_t AvailableBytes(const std::string& path) {
  struct statvfs disk {};
  if (::statvfs(path.c_str(), &disk) != 0 || disk.f_blocks == 0) {
    return std::numeric_limits<std::uint64_t>::max();
  }
  return AvailableBytes(path, disk);
}

}  // namespace stele::storage
