// The processes below this one, from /proc.
#pragma once

#include <sys/types.h>

#include <set>
#include <vector>

namespace stele::supervisor {

// Parents come before their children. It leaves out the `excluded` and all below them. Empty if
// /proc is missing or belongs to another PID namespace.
std::vector<pid_t> Descendants(const std::set<pid_t>& excluded = {});

// The entries of a directory of /proc whose names are numbers.
std::vector<int> NumberedEntries(const char* directory);

}  // namespace stele::supervisor
