// How a replica recognizes one that ran in its place and has crashed.
#pragma once

#include <string>

#include "src/base/descriptor.h"
#include "src/base/text/strings.h"

namespace stele::delivery {

// The same for replicas on one host that write the same files. The program of `exec` ends with its
// replica, but the reader of a file goes on until another replica writes that file.
std::string OriginOf(const text::Strings& files);

// Shows this host that the replica's process exists, even if it is paused, for as long as the
// result is open. The result is closed if another process shows that already, or after an error.
Descriptor ClaimPresence(const std::string& replica_id);

}  // namespace stele::delivery
