#include "src/fleet/transfer/tar.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr char kSingleFile[] = ".stele-file";

text::Strings TarCommand(text::Strings words) {
  words.insert(words.begin(), {"tar", "--numeric-owner", "--xattrs", "--xattrs-include=*",
                               "--xattrs-exclude=security.selinux"});
  return words;
}

// tar takes an archive that ends between two members for a whole one.
bool IsCutOff(const fs::path& archive) {
  constexpr size_t kMagicOffset = 257;
  std::ifstream file(archive, std::ios::binary);
  std::string block(1024, '\0');
  const std::string zeros = block;
  file.read(block.data(), std::ssize(block));
  const bool is_compressed =
      std::ranges::any_of(text::Strings{"\x1f\x8b", "BZh", "\xfd", "\x28\xb5"},
                          [&block](const std::string& magic) { return block.starts_with(magic); });
  if (block.substr(kMagicOffset, 5) != "ustar") return !is_compressed;
  return !file.seekg(-std::ssize(block), std::ios::end).read(block.data(), std::ssize(block)) ||
         block != zeros;
}

}  // namespace

absl::Status PackTar(const fs::path& place, bool may_change, const OnBytes& on_bytes) {
  text::Strings words = TarCommand({"--create", "--file=-", "--format=posix", "--sparse"});
  if (std::error_code ignored; fs::is_directory(place, ignored)) {
    words.insert(words.end(), {"--directory", place, "."});
  } else {
    words.insert(words.end(), {"--dereference", absl::StrCat("--transform=s/.*/", kSingleFile, "/"),
                               "--", place});
  }
  return StreamProgram(words, on_bytes, may_change ? 1 : 0).status();
}

absl::Status UnpackTar(const fs::path& archive, const fs::path& place, const OnBytes& on_tick) {
  if (IsCutOff(archive)) return absl::InvalidArgumentError("the input is not a whole tar archive");
  fs::path top = place.string() + "~unpacked";
  if (mkdir(top.c_str(), 0755) != 0) return SystemError("cannot create " + top.string());
  const auto said = StreamProgram(
      TarCommand({"--extract", "--same-permissions", "--file", archive, "--directory", top}),
      on_tick);
  if (!said.ok()) return said.status();
  std::error_code ignored;
  if (fs::is_regular_file(fs::symlink_status(top / kSingleFile, ignored)) &&
      std::distance(fs::directory_iterator(top, ignored), {}) == 1) {
    top /= kSingleFile;
  }
  return rename(top.c_str(), place.c_str()) == 0 ? absl::OkStatus()
                                                 : SystemError("cannot create " + place.string());
}

int64_t DiskUsageOf(const fs::path& place) {
  std::string output;
  const auto collect = [&output](std::string_view bytes) {
    output += bytes;
    return absl::OkStatus();
  };
  StreamProgram({"du", "-sD", "--block-size=1", "--", place}, collect).IgnoreError();
  int64_t bytes = 0;
  return absl::SimpleAtoi(output.substr(0, output.find('\t')), &bytes) ? bytes : 0;
}

}  // namespace stele::fleet
