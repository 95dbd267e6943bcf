// How the threads of the rooms present themselves to the kernel.
#pragma once

#include <string>

namespace stele::server {

// For the calling thread. `name`, of which 15 bytes are used, is what `top -H` shows. Its turns on
// the processor are short ones, for which Linux (6.12 and later) lets it start sooner when it wakes
// up: a request passes through several threads, and on a busy machine each of them would wait for
// the end of somebody's turn of some milliseconds. Under a scheduling policy other than
// SCHED_OTHER, only the name is set.
void BeginRoomThread(const std::string& name);

}  // namespace stele::server
