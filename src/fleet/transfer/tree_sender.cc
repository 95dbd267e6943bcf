#include "src/fleet/transfer/tree_sender.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstring>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

using Kind = TreeMessage::Kind;

constexpr int64_t kBlockBytes = 128 << 10;
constexpr size_t kMaxDepth = 400;
// Two changes within this time may get the same time stamp.
constexpr absl::Duration kStampResolution = absl::Milliseconds(1100);

int64_t NanosOf(const timespec& time) { return absl::ToUnixNanos(absl::TimeFromTimespec(time)); }

TreeMessage AttributesOf(int descriptor, const struct stat& about) {
  return {.mode = about.st_mode,
          .uid = about.st_uid,
          .gid = about.st_gid,
          .modified_ns = NanosOf(about.st_mtim),
          .attributes = ExtendedAttributesOf(descriptor)};
}

// Whether any later change will show in the file's ctime. A write through a mapping does so only
// if its page has been written back since the last one.
bool MakeChangesVisible(int file, const struct stat& about) {
  struct statfs system = {};
  return absl::TimeFromTimespec(about.st_ctim) + kStampResolution < absl::Now() &&
         fstatfs(file, &system) == 0 && system.f_type != TMPFS_MAGIC &&
         (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC
              ? sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT)
              : fdatasync(file)) == 0;
}

}  // namespace

std::string TreeSender::Where() const { return absl::StrJoin(path_, "/"); }

absl::Status TreeSender::SendPass(bool is_last) {
  is_last_ = is_last;
  before_ = std::exchange(sent_, {});
  linked_.clear();
  for (const auto& [name, source] : tops_) STELE_TRY(SendEntry(AT_FDCWD, source, name));
  return absl::OkStatus();
}

absl::Status TreeSender::SendEntry(int parent, const std::string& source, const std::string& name) {
  path_.push_back(name);
  const absl::Cleanup leave = [this] { path_.pop_back(); };
  STELE_TRY(on_read_(0));
  // An operator may have made the top a link. Containers can only make those below it.
  const Descriptor handle(
      openat(parent, source.c_str(), O_PATH | O_CLOEXEC | (parent == AT_FDCWD ? 0 : O_NOFOLLOW)));
  if (!handle && errno == ENOENT && !is_last_) return absl::OkStatus();
  struct stat about = {};
  if (!handle || fstat(handle.get(), &about) != 0) return SystemError("cannot read " + Where());
  if (S_ISDIR(about.st_mode)) return SendDirectory(handle.get(), about);
  if (S_ISREG(about.st_mode)) return SendFile(handle.get(), about);
  TreeMessage special = AttributesOf(-1, about);
  special.kind = Kind::kSpecial;
  special.name = name;
  special.number = static_cast<int64_t>(about.st_rdev);
  if (S_ISLNK(about.st_mode)) {
    std::string target(PATH_MAX, '\0');
    const ssize_t size = readlinkat(handle.get(), "", target.data(), target.size());
    if (size < 0) return SystemError("cannot read " + Where());
    special.words = {target.substr(0, static_cast<size_t>(size))};
  }
  return emit_(special);
}

absl::Status TreeSender::SendDirectory(int handle, const struct stat& about) {
  if (path_.size() > kMaxDepth) return absl::OutOfRangeError("directories are nested too deeply");
  const Descriptor directory(open(PathThrough(handle).c_str(), O_RDONLY | O_CLOEXEC));
  if (!directory) return SystemError("cannot read " + Where());
  const absl::StatusOr<text::Strings> names = NamesIn(handle);
  if (!names.ok()) return is_last_ ? names.status() : absl::OkStatus();
  absl::Status status = emit_({Kind::kDirectory, path_.back(), 0, *names});
  for (const std::string& name : *names) {
    if (status.ok()) status = SendEntry(handle, name, name);
  }
  return status.ok() ? emit_(AttributesOf(directory.get(), about)) : status;
}

absl::Status TreeSender::SendFile(int handle, const struct stat& about) {
  if (about.st_nlink > 1) {
    const auto [first, is_first] = linked_.insert({{about.st_dev, about.st_ino}, path_});
    if (!is_first) return emit_({Kind::kHardLink, path_.back(), 0, first->second});
  }
  auto known = before_.extract(Where());
  SentFile& sent = sent_[Where()] = known ? std::move(known.mapped()) : SentFile();
  if (known && sent.inode == about.st_ino && sent.changed_ns == NanosOf(about.st_ctim)) {
    return absl::OkStatus();
  }
  const Descriptor file(open(PathThrough(handle).c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return SystemError("cannot read " + Where());
  sent.inode = about.st_ino;
  sent.changed_ns = !is_last_ && MakeChangesVisible(file.get(), about) ? NanosOf(about.st_ctim) : 0;
  STELE_TRY(emit_({known ? Kind::kFile : Kind::kNewFile, path_.back(), about.st_size}));
  STELE_TRY(SendBlocks(file.get(), about.st_size, sent.blocks));
  return emit_(AttributesOf(file.get(), about));
}

absl::Status TreeSender::SendBlocks(int file, int64_t size, BlockHashes& blocks) {
  blocks.erase(blocks.lower_bound(size), blocks.end());
  TreeMessage block = {Kind::kData};
  std::string& bytes = block.name;
  for (int64_t offset = 0; offset < size; offset += kBlockBytes) {
    // A hole is skipped, unless the receiver has data there.
    int64_t data = lseek(file, offset, SEEK_DATA);
    if (data < 0) data = errno == ENXIO ? size : offset;
    const auto next = blocks.lower_bound(offset);
    if (next != blocks.end()) data = std::min(data, next->first);
    if (data >= size) break;
    offset = block.number = data - data % kBlockBytes;
    bytes.resize(static_cast<size_t>(std::min(kBlockBytes, size - offset)));
    const ssize_t count = pread(file, bytes.data(), bytes.size(), offset);
    if (count < 0 || (is_last_ && count != std::ssize(bytes))) {
      return SystemError("cannot read all of " + Where());
    }
    std::fill(bytes.begin() + count, bytes.end(), '\0');
    bool differs = false;
    if (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0) {
      differs = blocks.erase(offset) > 0;
    } else {
      const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
      const BlockHashes::mapped_type both = {hash.low64, hash.high64};
      differs = std::exchange(blocks[offset], both) != both;
    }
    if (differs) STELE_TRY(emit_(block));
    STELE_TRY(on_read_(count));
  }
  return absl::OkStatus();
}

}  // namespace stele::fleet
