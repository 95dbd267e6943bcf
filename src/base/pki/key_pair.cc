// One rename cannot replace two files. So for the moment of the change, both are symbolic links
// through STEM.swap/current, which one rename turns from `old` to `new`. Afterwards they are
// regular files again, as copying tools and release 0.3.0 expect.
#include "src/base/pki/key_pair.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"
#include "src/base/pki/private_file.h"
#include "src/base/status_macros.h"

namespace stele::pki {
namespace {

constexpr std::array kPairSuffixes = {".key", ".crt"};

Descriptor LockParent(const std::string& stem) {
  Descriptor directory(open(ParentOf(stem).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  while (directory && flock(directory.get(), LOCK_EX) != 0 && errno == EINTR) {
  }
  return directory;
}

absl::Status WriteInTurn(const std::string& stem, const KeyPair& pair) {
  // An unchanged key may be the user's symbolic link, which cannot be written.
  if (ReadPrivateFile(stem + ".key").value_or("") != pair.key) {
    STELE_TRY(WritePrivateFile(stem + ".key", pair.key));
  }
  return WritePrivateFile(stem + ".crt", pair.certificate);
}

class PairSwap {
 public:
  explicit PairSwap(std::string stem) : stem_(std::move(stem)), directory_(stem_ + ".swap") {}

  // Links the present pair into `old` and `new`. False if there is none, or if links do not work.
  bool Prepare() const {
    return MakeDirectory(directory_) && LinkInto("/old") && LinkInto("/new") &&
           PointAt("old", directory_ + "/current") && SyncParent(directory_);
  }

  absl::Status Switch(const KeyPair& pair) const {
    STELE_TRY(WriteInTurn(directory_ + "/new/pair", pair));
    for (const char* suffix : kPairSuffixes) {
      if (!PointAt(TargetOf(suffix), stem_ + suffix)) return FileError(stem_ + suffix);
    }
    return PointAt("new", directory_ + "/current") ? absl::OkStatus() : FileError(directory_);
  }

  // Makes regular files of whichever pair is current.
  absl::Status Settle() const {
    std::error_code ignored;
    for (const char* suffix : kPairSuffixes) {
      const std::string path = stem_ + suffix;
      if (std::filesystem::read_symlink(path, ignored) != TargetOf(suffix)) continue;
      unlink(Temporary().c_str());
      const std::string current = directory_ + "/current/pair" + suffix;
      if (link(current.c_str(), Temporary().c_str()) != 0 || !Install(path)) return FileError(path);
    }
    std::filesystem::remove_all(directory_, ignored);
    return absl::OkStatus();
  }

 private:
  // Every reader of the files must be able to pass through, whatever the umask.
  static bool MakeDirectory(const std::string& path) {
    return mkdir(path.c_str(), S_IRWXU) == 0 &&
           chmod(path.c_str(), S_IRWXU | S_IXGRP | S_IXOTH) == 0;
  }

  bool LinkInto(const char* name) const {
    const std::string copy = directory_ + name + "/pair";
    const auto link_file = [&](const char* suffix) {
      return link((stem_ + suffix).c_str(), (copy + suffix).c_str()) == 0;
    };
    return MakeDirectory(directory_ + name) && std::ranges::all_of(kPairSuffixes, link_file) &&
           SyncParent(copy);
  }

  std::string Temporary() const { return directory_ + "/link"; }
  std::string TargetOf(const char* suffix) const {
    return std::filesystem::path(directory_).filename().string() + "/current/pair" + suffix;
  }
  bool Install(const std::string& path) const {
    return rename(Temporary().c_str(), path.c_str()) == 0 && SyncParent(path);
  }
  bool PointAt(const std::string& target, const std::string& path) const {
    return symlink(target.c_str(), Temporary().c_str()) == 0 && Install(path);
  }

  const std::string stem_;
  const std::string directory_;
};

}  // namespace

absl::StatusOr<KeyPair> ReadKeyPair(const std::string& stem) {
  const auto lock = LockParent(stem);
  PairSwap(stem).Settle().IgnoreError();  // The links can be read too.
  const auto certificate = ReadPrivateFile(stem + ".crt");
  const auto key = ReadPrivateFile(stem + ".key");
  if (!key.ok() && !absl::IsNotFound(key.status())) return key.status();
  return KeyPair{certificate.value_or(""), key.value_or("")};
}

absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair) {
  const auto lock = LockParent(stem);
  const PairSwap swap(stem);
  absl::Status status = swap.Settle();
  if (!status.ok()) return status;
  if (ReadPrivateFile(stem + ".key").value_or(pair.key) == pair.key) return WriteInTurn(stem, pair);
  if (swap.Prepare()) {
    status = swap.Switch(pair);
  } else if (errno == ENOENT || errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS) {
    status = WriteInTurn(stem, pair);
  } else {
    status = FileError(stem + ".swap");
  }
  status.Update(swap.Settle());
  return status;
}

}  // namespace stele::pki
