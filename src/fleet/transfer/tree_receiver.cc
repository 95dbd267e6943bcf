#include "src/fleet/transfer/tree_receiver.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "absl/time/time.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

using Kind = TreeMessage::Kind;

bool IsEntryName(const std::string& name) {
  return !name.empty() && name != "." && name != ".." &&
         name.find_first_of({'/', '\0'}) == std::string::npos;
}

std::array<timespec, 2> TimesOf(const TreeMessage& message) {
  return {timespec{0, UTIME_OMIT}, absl::ToTimespec(absl::FromUnixNanos(message.modified_ns))};
}

mode_t TypeOf(int directory, const std::string& name) {
  struct stat about = {};
  return fstatat(directory, name.c_str(), &about, AT_SYMLINK_NOFOLLOW) == 0 ? about.st_mode & S_IFMT
                                                                            : 0;
}

}  // namespace

TreeReceiver::TreeReceiver(const std::string& top) {
  open_.emplace_back(open(top.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

absl::Status TreeReceiver::Take(const TreeMessage& message) {
  if (!Apply(message)) return SystemError("cannot write the copy");
  return message.kind == Kind::kData ? CheckFreeSpace(PathThrough(current())) : absl::OkStatus();
}

bool TreeReceiver::Apply(const TreeMessage& message) {
  const std::string& name = message.name;
  errno = EPROTO;
  if (message.kind != Kind::kData && message.kind != Kind::kLeave && !IsEntryName(name)) {
    return false;
  }
  switch (message.kind) {
    case Kind::kDirectory:
      return EnterDirectory(message);
    case Kind::kNewFile:
      return Clear(name) && Enter(name, O_WRONLY | O_CREAT | O_EXCL) &&
             ftruncate(current(), message.number) == 0;
    case Kind::kFile:
      return TypeOf(current(), name) == S_IFREG && Enter(name, O_WRONLY) &&
             ftruncate(current(), message.number) == 0;
    case Kind::kData:
      errno = ENOSPC;  // for a short write
      return pwrite(current(), name.data(), name.size(), message.number) == std::ssize(name);
    case Kind::kLeave:
      return open_.size() > 1 && Leave(message);
    case Kind::kSpecial:
      return Clear(name) && MakeSpecial(message);
    case Kind::kHardLink:
      return Clear(name) && MakeHardLink(message);
  }
  return false;
}

bool TreeReceiver::Clear(const std::string& name) const {
  std::error_code error;
  std::filesystem::remove_all(PathThrough(current(), name), error);
  errno = error ? error.value() : EPROTO;
  return !error;
}

bool TreeReceiver::Enter(const std::string& name, int flags) {
  return static_cast<bool>(
      open_.emplace_back(openat(current(), name.c_str(), flags | O_NOFOLLOW | O_CLOEXEC, 0600)));
}

bool TreeReceiver::EnterDirectory(const TreeMessage& message) {
  const std::string& name = message.name;
  const bool exists = TypeOf(current(), name) == S_IFDIR ||
                      (Clear(name) && mkdirat(current(), name.c_str(), 0700) == 0);
  if (!exists || !Enter(name, O_RDONLY | O_DIRECTORY)) return false;
  const absl::StatusOr<text::Strings> present = NamesIn(current());
  return present.ok() && std::ranges::all_of(*present, [&](const std::string& each) {
           return std::ranges::binary_search(message.words, each) || Clear(each);
         });
}

// A change of the owner clears the set-ID bits and the capabilities, so it comes first.
bool TreeReceiver::Leave(const TreeMessage& message) {
  const Descriptor left = std::move(open_.back());
  open_.pop_back();
  const int file = left.get();
  if (fchown(file, static_cast<uid_t>(message.uid), static_cast<gid_t>(message.gid)) != 0) {
    return false;
  }
  for (const auto& [name, value] : ExtendedAttributesOf(file)) fremovexattr(file, name.c_str());
  for (const auto& [name, value] : message.attributes) {
    if (fsetxattr(file, name.c_str(), value.data(), value.size(), 0) != 0) return false;
  }
  return fchmod(file, static_cast<mode_t>(message.mode)) == 0 &&
         futimens(file, TimesOf(message).data()) == 0;
}

bool TreeReceiver::MakeSpecial(const TreeMessage& message) const {
  const char* name = message.name.c_str();
  const auto mode = static_cast<mode_t>(message.mode);
  const bool is_made =
      message.words.empty()
          ? mknodat(current(), name, mode, static_cast<dev_t>(message.number)) == 0 &&
                fchmodat(current(), name, mode, 0) == 0
          : symlinkat(message.words[0].c_str(), current(), name) == 0;
  return is_made &&
         fchownat(current(), name, static_cast<uid_t>(message.uid), static_cast<gid_t>(message.gid),
                  AT_SYMLINK_NOFOLLOW) == 0 &&
         utimensat(current(), name, TimesOf(message).data(), AT_SYMLINK_NOFOLLOW) == 0;
}

bool TreeReceiver::MakeHardLink(const TreeMessage& message) const {
  const text::Strings& path = message.words;
  if (path.empty() || !std::ranges::all_of(path, IsEntryName)) return false;
  Descriptor parent(fcntl(open_.front().get(), F_DUPFD_CLOEXEC, 0));
  for (size_t i = 0; i + 1 < path.size(); ++i) {
    parent =
        Descriptor(openat(parent.get(), path[i].c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  }
  return linkat(parent.get(), path.back().c_str(), current(), message.name.c_str(), 0) == 0;
}

}  // namespace stele::fleet
