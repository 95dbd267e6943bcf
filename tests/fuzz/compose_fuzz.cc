// Compose files.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_split.h"
#include "src/base/text/printable.h"
#include "src/fleet/compose/compose.h"
#include "src/fleet/model/validation.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::fleet {
namespace {

void CheckPrintable(const Strings& lines) {
  for (const std::string& line : lines) STELE_CHECK(text::Printable(line) == line);
}

// With CR LF if `for_windows`.
absl::StatusOr<ComposeFile> ReadFromMemory(std::string_view input, bool for_windows) {
  static const int kFile = memfd_create("compose", MFD_CLOEXEC);
  std::string bytes;
  for (const char c : input) {
    if (c == '\n' && for_windows) bytes += '\r';
    bytes += c;
  }
  STELE_CHECK(ftruncate(kFile, 0) == 0);
  STELE_CHECK(std::cmp_equal(pwrite(kFile, bytes.data(), bytes.size(), 0), bytes.size()));
  return ReadCompose(
      {.path = "/proc/self/fd/" + std::to_string(kFile), .environment = {{"A", "1"}, {"B", ""}}});
}

void Run(std::string_view input) {
  // It would read files of this machine; env_file_fuzz.cc has their parser.
  for (const char* key : {"_file", "file:", "include", ".."}) {
    if (input.find(key) != std::string_view::npos) return;
  }
  const absl::StatusOr<ComposeFile> file = ReadFromMemory(input, /*for_windows=*/false);
  if (!file.ok()) return CheckPrintable(absl::StrSplit(file.status().message(), '\n'));
  CheckPrintable(file->warnings);
  for (const JobRequest& job : file->jobs) STELE_CHECK(Validate(job).ok());
  // A relative path leads to an open file of this process, which may change.
  if (std::ranges::any_of(file->jobs,
                          [](auto& job) { return !job.spec.container.files.empty(); })) {
    return;
  }
  if (input.find_first_of(std::string_view("\r\0\xff", 3)) != std::string_view::npos) return;
  const absl::StatusOr<ComposeFile> other = ReadFromMemory(input, /*for_windows=*/true);
  STELE_CHECK(other.ok() && other->jobs.size() == file->jobs.size());
  for (std::size_t i = 0; i < file->jobs.size(); ++i) {
    STELE_CHECK(other->jobs[i].spec == file->jobs[i].spec);
  }
}

const fuzz::Registration kTarget("compose", Run);

}  // namespace
}  // namespace stele::fleet
