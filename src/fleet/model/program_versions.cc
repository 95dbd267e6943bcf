#include "src/fleet/model/program_versions.h"

#include <array>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/text/strings.h"

namespace stele::fleet {
namespace {

struct TestedRange {
  const char* program;
  ProgramVersion oldest;
  ProgramVersion newest;
};

// Debian 12, and tools/references/unpack_newest_engines.
constexpr std::array<TestedRange, 6> kTestedRanges = {{
    {"docker", {20, 10}, {28, 5}},
    {"podman", {4, 3}, {6, 1}},
    {"haproxy", {2, 6}, {3, 4}},
    {"lego", {4, 9}, {4, 35}},
    {"nft", {1, 0}, {1, 1}},
    {"restic", {0, 14}, {0, 19}},
}};

std::string DottedVersion(const ProgramVersion& version) {
  return absl::StrCat(version.first, ".", version.second);
}

}  // namespace

ProgramVersion VersionIn(const std::string& text) {
  for (const absl::string_view word : absl::StrSplit(text, absl::ByAnyChar(" \nv"))) {
    const text::Strings parts = absl::StrSplit(word, absl::ByAnyChar(".-+~"));
    ProgramVersion version;
    if (parts.size() > 1 && absl::SimpleAtoi(parts[0], &version.first) &&
        absl::SimpleAtoi(parts[1], &version.second)) {
      return version;
    }
  }
  return {};
}

std::string UntestedVersion(const std::string& program, const std::string& version_text) {
  const ProgramVersion version = VersionIn(version_text);
  for (const TestedRange& range : kTestedRanges) {
    if (range.program != program || version == ProgramVersion()) continue;
    if (version >= range.oldest && version <= range.newest) break;
    return absl::StrCat(program, " ", DottedVersion(version), ", but Stele is tested with ",
                        DottedVersion(range.oldest), " to ", DottedVersion(range.newest));
  }
  return "";
}

}  // namespace stele::fleet
