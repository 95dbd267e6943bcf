// The files and directories that `stele apply` reads (docs/formats.md has the rules).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/stele/history/key_file.h"

namespace stele::history {

// Of a file, or of all files in a directory.
inline constexpr std::size_t kFileMebibytesMax = 16;

enum class SourceFormat : std::uint8_t {
  kDetect,
  kExport,
  kNested,
  kEnv,
  kConsul,
  kProperties,
  kToml,
  kIni
};

// By the value of --format; "" is kDetect.
std::optional<SourceFormat> SourceFormatNamed(const std::string& name);

struct KeySource {
  KeyFile keys;
  std::set<std::string> lists;     // the folders that hold the items of a list
  bool has_implied_lists = false;  // repeating a name makes it a list, as in an INI file
  std::vector<std::string> warnings;
};

// What messages call the path.
std::string SourceName(const std::string& path);

// Without a prefix, the file must be as `stele export` writes it. "-" is the standard input.
absl::StatusOr<KeySource> ReadKeySource(const std::string& path,
                                        const std::optional<std::string>& prefix,
                                        SourceFormat format,
                                        const std::vector<std::string>& profiles = {});

// The same for the UTF-8 text of a file. Pure.
absl::StatusOr<KeySource> ParseKeySource(const std::string& text, const std::string& file,
                                         const std::string& prefix, SourceFormat format,
                                         const std::vector<std::string>& profiles = {});

}  // namespace stele::history
