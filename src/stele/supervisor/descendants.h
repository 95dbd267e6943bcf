// The processes below this one, from /proc.
#pragma once

#include <sys/types.h>

#include <set>
#include <string_view>
#include <vector>

namespace stele::supervisor {

// Parents come before their children. It leaves out the `excluded` and all below them. The IDs are
// those of this process's PID namespace, also if /proc belongs to an outer one.
std::vector<pid_t> Descendants(const std::set<pid_t>& excluded = {});

// Only those whose parent is this process.
std::vector<pid_t> Children();

// The name that a keeper gives itself.
inline constexpr std::string_view kKeeperName = "keeper";

// The same without the trees of nested wrappers, whose keepers are listed apart.
struct OwnDescendants {
  std::vector<pid_t> processes;
  std::vector<pid_t> keepers;
};
OwnDescendants DescendantsAboveKeepers();

// False if /proc does not show this process. Descendants then finds none.
bool CanFindDescendants();

// The entries of a directory of /proc whose names are numbers.
std::vector<int> NumberedEntries(const char* directory);

}  // namespace stele::supervisor
