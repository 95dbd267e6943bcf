#include "src/stele/supervisor/descendants.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <string>
#include <system_error>

#include "absl/strings/numbers.h"
#include "src/base/descriptor.h"

namespace stele::supervisor {
namespace {

// 0 if the process is gone.
pid_t ParentOf(pid_t pid) {
  const std::string path = "/proc/" + std::to_string(pid) + "/stat";
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 256> text = {};
  if (read(file.get(), text.data(), text.size() - 1) <= 0) return 0;
  // "PID (NAME) STATE PARENT ...", where the name may have any character.
  const char* const name_end = std::strrchr(text.data(), ')');
  return name_end == nullptr ? 0 : static_cast<pid_t>(std::strtol(name_end + 3, nullptr, 10));
}

}  // namespace

std::vector<int> NumberedEntries(const char* directory) {
  std::vector<int> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (int number = 0; absl::SimpleAtoi(entry->path().filename().string(), &number)) {
      numbers.push_back(number);
    }
  }
  return numbers;
}

std::vector<pid_t> Descendants(const std::set<pid_t>& excluded) {
  std::error_code ignored;
  if (std::filesystem::read_symlink("/proc/self", ignored) != std::to_string(getpid())) return {};
  std::multimap<pid_t, pid_t> children;
  for (const pid_t pid : NumberedEntries("/proc")) {
    if (!excluded.contains(pid)) children.emplace(ParentOf(pid), pid);
  }
  std::vector<pid_t> found = {getpid()};
  for (std::size_t i = 0; i < found.size(); ++i) {
    while (const auto child = children.extract(found[i])) found.push_back(child.mapped());
  }
  return {found.begin() + 1, found.end()};
}

}  // namespace stele::supervisor
