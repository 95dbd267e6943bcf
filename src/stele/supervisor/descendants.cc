#include "src/stele/supervisor/descendants.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <sstream>
#include <string>
#include <system_error>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "src/base/descriptor.h"
#include "src/command/system/files.h"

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

// The IDs of a process, from the PID namespace of /proc inwards. Empty if it is gone.
std::vector<pid_t> IdsOf(const std::string& entry) {
  std::ifstream status("/proc/" + entry + "/status");
  std::string ids;
  for (std::string line; std::getline(status, line);) {
    // A kernel without PID namespaces has only the first.
    if (line.starts_with("Pid:") || line.starts_with("NSpid:")) {
      ids = line.substr(line.find(':') + 1);
    }
  }
  std::istringstream numbers(ids);
  return {std::istream_iterator<pid_t>(numbers), std::istream_iterator<pid_t>()};
}

// The padding of its overwritten command line tells it from a program of the same name.
bool IsKeeper(pid_t entry) {
  return stele::ContentOf("/proc/" + std::to_string(entry) + "/cmdline")
      .starts_with(std::string(kKeeperName) + std::string(4, '\0'));
}

// `skips` gets the entry of /proc and the ID of each process.
std::vector<pid_t> WalkDescendants(absl::FunctionRef<bool(pid_t entry, pid_t pid)> skips) {
  const std::vector<pid_t> own = IdsOf("self");
  if (own.empty() || own.back() != getpid()) return {};
  const std::size_t level = own.size() - 1;
  std::multimap<pid_t, pid_t> children;
  for (const pid_t pid : NumberedEntries("/proc")) children.emplace(ParentOf(pid), pid);
  std::vector<pid_t> entries = {own.front()};
  std::vector<pid_t> found;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    while (const auto child = children.extract(entries[i])) {
      const std::vector<pid_t> ids =
          level == 0 ? std::vector{child.mapped()} : IdsOf(std::to_string(child.mapped()));
      if (level < ids.size() && ids[level] > 0) {
        if (skips(child.mapped(), ids[level])) continue;
        found.push_back(ids[level]);
      }
      entries.push_back(child.mapped());
    }
  }
  return found;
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

bool CanFindDescendants() {
  const std::vector<pid_t> own = IdsOf("self");
  return !own.empty() && own.back() == getpid();
}

std::vector<pid_t> Descendants(const std::set<pid_t>& excluded) {
  return WalkDescendants(
      [&excluded](pid_t /*entry*/, pid_t pid) { return excluded.contains(pid); });
}

std::vector<pid_t> Children() {
  std::vector<pid_t> children;
  WalkDescendants([&children](pid_t /*entry*/, pid_t pid) {
    children.push_back(pid);
    return true;
  });
  return children;
}

OwnDescendants DescendantsAboveKeepers() {
  OwnDescendants found;
  found.processes = WalkDescendants([&found](pid_t entry, pid_t pid) {
    if (!IsKeeper(entry)) return false;
    found.keepers.push_back(pid);
    return true;
  });
  return found;
}

}  // namespace stele::supervisor
