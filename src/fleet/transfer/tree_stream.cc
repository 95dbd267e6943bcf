#include "src/fleet/transfer/tree_stream.h"

#include <endian.h>
#include <linux/limits.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace stele::fleet {
namespace {

void PutNumber(int64_t number, std::string& bytes) {
  const uint64_t ordered = htole64(static_cast<uint64_t>(number));
  bytes.append(reinterpret_cast<const char*>(&ordered), sizeof(ordered));
}

void PutText(const std::string& text, std::string& bytes) {
  PutNumber(std::ssize(text), bytes);
  bytes += text;
}

struct FieldReader {
  std::string_view rest;
  bool is_whole = true;

  std::string Take(size_t size) {
    is_whole = is_whole && size <= rest.size();
    std::string taken(rest.substr(0, size));
    rest.remove_prefix(taken.size());
    return taken;
  }
  int64_t Number() {
    uint64_t ordered = 0;
    const std::string taken = Take(sizeof(ordered));
    std::memcpy(&ordered, taken.data(), taken.size());
    return static_cast<int64_t>(le64toh(ordered));
  }
  std::string Text() { return Take(static_cast<size_t>(Number())); }
};

}  // namespace

std::string Encode(const TreeMessage& message) {
  std::string bytes;
  for (const int64_t number :
       {static_cast<int64_t>(message.kind), message.number, message.mode, message.uid, message.gid,
        message.modified_ns, std::ssize(message.words)}) {
    PutNumber(number, bytes);
  }
  for (const std::string& word : message.words) PutText(word, bytes);
  PutText(message.name, bytes);
  for (const auto& [name, value] : message.attributes) {
    PutText(name, bytes);
    PutText(value, bytes);
  }
  return bytes;
}

absl::StatusOr<TreeMessage> DecodeTreeMessage(std::string_view bytes) {
  FieldReader reader = {bytes};
  TreeMessage message = {static_cast<TreeMessage::Kind>(reader.Number())};
  for (int64_t* number :
       {&message.number, &message.mode, &message.uid, &message.gid, &message.modified_ns}) {
    *number = reader.Number();
  }
  for (int64_t left = reader.Number(); left > 0 && reader.is_whole; --left) {
    message.words.push_back(reader.Text());
  }
  message.name = reader.Text();
  while (!reader.rest.empty()) {
    const std::string name = reader.Text();
    message.attributes[name] = reader.Text();
  }
  if (!reader.is_whole) return absl::InvalidArgumentError("a message of the copy is malformed");
  return message;
}

std::string PathThrough(int descriptor, const std::string& name) {
  return absl::StrCat("/proc/self/fd/", descriptor, name.empty() ? "" : "/", name);
}

absl::StatusOr<text::Strings> NamesIn(int directory) {
  text::Strings names;
  std::error_code error;
  for (std::filesystem::directory_iterator next(PathThrough(directory), error), end;
       !error && next != end; next.increment(error)) {
    names.push_back(next->path().filename());
  }
  if (error) return absl::UnknownError("cannot list a directory: " + error.message());
  std::ranges::sort(names);
  return names;
}

text::StringMap ExtendedAttributesOf(int descriptor) {
  text::StringMap attributes;
  if (flistxattr(descriptor, nullptr, 0) <= 0) return attributes;
  std::string buffer(XATTR_SIZE_MAX, '\0');
  const auto filled = [&buffer](ssize_t size) {
    return buffer.substr(0, static_cast<size_t>(std::max<ssize_t>(size, 0)));
  };
  const text::Strings names = absl::StrSplit(
      filled(flistxattr(descriptor, buffer.data(), buffer.size())), '\0', absl::SkipEmpty());
  for (const std::string& name : names) {
    const ssize_t size = fgetxattr(descriptor, name.c_str(), buffer.data(), buffer.size());
    if (size >= 0 && name != "security.selinux") attributes[name] = filled(size);
  }
  return attributes;
}

absl::Status CheckFreeSpace(const std::string& path) {
  constexpr uintmax_t kReserve = 512 << 20;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(path, error);
  if (error || space.available > std::min(kReserve, space.capacity / 20)) return absl::OkStatus();
  return absl::ResourceExhaustedError("the disk has too little free space for the copy");
}

}  // namespace stele::fleet
