// How an exclusive instance is stopped in time even if its agent or its engine hangs or has died.
//
// The container's first process is stele-fence, which starts the job's command. The agent keeps a
// file with a deadline, in milliseconds of CLOCK_BOOTTIME, and moves it on with each renewal of its
// lease. Shortly before the deadline the fence sends the command SIGTERM. At the deadline
// it exits, and the kernel kills every process in the container.
#pragma once

#include <cstdint>

namespace stele::fence {

// In the container: the directory with the program and the deadline files.
inline constexpr char kDirectory[] = "/.stele";
inline constexpr char kProgram[] = "stele-fence";
inline constexpr char kSuffix[] = ".deadline";  // after the instance ID

// From SIGTERM to the deadline.
inline constexpr int64_t kGraceMs = 1500;

// The container's exit code when the fence has ended it.
inline constexpr int kExitCode = 199;

}  // namespace stele::fence
