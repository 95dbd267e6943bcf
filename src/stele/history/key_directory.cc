#include "src/stele/history/key_directory.h"

#include <cstddef>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/base/text/report.h"
#include "src/base/text/text_file.h"

namespace stele::history {
namespace {

namespace fs = std::filesystem;

// What an editor may have added without being asked. Null if there is nothing of the kind.
const char* EditorArtifactIn(const std::string& bytes) {
  if (bytes.starts_with("\xef\xbb\xbf")) return "a byte order mark";
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) return "its UTF-16 encoding";
  return absl::StrContains(bytes, "\r") && text::IsUtf8(bytes) ? "carriage returns" : nullptr;
}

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

absl::StatusOr<KeySource> ReadKeyDirectory(const std::string& path, const std::string& prefix) {
  KeySource source;
  source.keys.prefix = prefix;
  text::Report report;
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
      if (!last.starts_with(".git")) report.Warn({shown}, "is left out because of its name");
      continue;
    }
    if (fs::is_directory(entry->symlink_status(error))) continue;
    absl::StatusOr<std::string> value = ReadEntry(*entry, root);
    if (!value.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(shown, " ", value.status().message()));
    }
    bytes += name.size() + value->size();
    if (bytes > kFileMebibytesMax << 20U || RepeatsPrefixTooOften(source.keys)) {
      return absl::InvalidArgumentError(absl::StrCat(SourceName(path), " has more than ",
                                                     kFileMebibytesMax,
                                                     " MiB; apply its directories one by one"));
    }
    if (const char* artifact = EditorArtifactIn(*value)) {
      report.Warn({shown}, absl::StrCat("is stored with ", artifact));
    }
    source.keys.values.emplace(prefix + name, *std::move(value));
  }
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat(shown, " cannot be read: ", error.message()));
  }
  if (source.keys.values.empty()) {
    return absl::InvalidArgumentError(SourceName(path) + " has no files");
  }
  source.warnings = report.warnings();
  return source;
}

}  // namespace stele::history
