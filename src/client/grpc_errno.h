// A workaround for gRPC 1.51, which locks a mutex between connect() and its test of errno.
#pragma once

#include "absl/base/internal/cycleclock.h"

namespace stele::client {

// Call this before a channel is created. When two threads first wait for one mutex, Abseil looks
// for the CPU's frequency in a file that is usually missing. That sets errno, and gRPC then
// reports "No such file or directory" for a connection that is in progress.
inline void KeepMutexesFromSettingErrno() { absl::base_internal::CycleClock::Frequency(); }

}  // namespace stele::client
