// The files and directories that `stele apply` reads (docs/formats.md has the rules). The name or
// the format selects one parser, and the content never does. No error quotes a value.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/stele/config/key_file.h"

namespace stele::history {

// Of a file, or of all files in a directory.
inline constexpr std::size_t kFileMebibytesMax = 16;

// What the user has typed.
struct KeySource {
  std::string path;  // "-" is the standard input
  // None: the file is as `stele export` writes it.
  std::optional<std::string> prefix = std::nullopt;
  std::string format = {};                 // empty: by the extension
  std::vector<std::string> profiles = {};  // of a Spring file
};

// The values of --format, for messages.
std::string FormatNames();
bool IsFormatName(const std::string& name);

// What messages call the path.
std::string SourceName(const std::string& path);

absl::StatusOr<KeyFile> ReadKeys(const KeySource& source);

// The same for the text of a file. Pure.
absl::StatusOr<KeyFile> ParseKeys(const std::string& text, const KeySource& source);

}  // namespace stele::history
