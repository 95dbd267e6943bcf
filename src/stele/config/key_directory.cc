#include "src/stele/config/key_directory.h"

#include <cstddef>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/base/text/text_file.h"

namespace stele::history {
namespace {

namespace fs = std::filesystem;

absl::StatusOr<std::string> ReadEntry(const fs::directory_entry& entry, const fs::path& root) {
  std::error_code error;
  // In a checkout of somebody else's branch, a link could put any file of this machine in the
  // store.
  const bool is_inside = !entry.is_symlink(error) ||
                         fs::canonical(entry, error).string().starts_with((root / "").string());
  if (!is_inside || !entry.is_regular_file(error)) {
    return absl::InvalidArgumentError("is neither a file nor a link to a file in the directory");
  }
  return text::ReadBytes(entry.path().string(), kFileMebibytesMax);
}

}  // namespace

absl::StatusOr<KeyFile> ReadKeyDirectory(const std::string& path, const std::string& prefix) {
  KeyFile keys = {.prefix = prefix, .values = {}};
  std::size_t bytes = 0;
  std::error_code error;
  const fs::path root = fs::canonical(path, error);
  std::string shown = SourceName(path);  // the entry that is being read
  for (fs::recursive_directory_iterator entry(root, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().lexically_relative(root).string();
    const std::string last = entry->path().filename().string();
    shown = text::Printable((fs::path(path) / name).string());
    if (last.starts_with('.') || last.ends_with('~')) {
      entry.disable_recursion_pending();
      continue;
    }
    if (fs::is_directory(entry->symlink_status(error))) continue;
    absl::StatusOr<std::string> value = ReadEntry(*entry, root);
    if (!value.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(shown, " ", value.status().message()));
    }
    bytes += name.size() + value->size();
    if (bytes > kFileMebibytesMax << 20U || RepeatsPrefixTooOften(keys)) {
      return absl::InvalidArgumentError(absl::StrCat(SourceName(path), " has more than ",
                                                     kFileMebibytesMax,
                                                     " MiB; apply its directories one by one"));
    }
    keys.values.emplace(prefix + name, *std::move(value));
  }
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat(shown, " cannot be read: ", error.message()));
  }
  if (keys.values.empty()) {
    return absl::InvalidArgumentError(SourceName(path) + " has no files");
  }
  return keys;
}

}  // namespace stele::history
