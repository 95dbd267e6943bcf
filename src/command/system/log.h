// The agent's log: one line for each message, on the standard error. Thread-safe.
#pragma once

#include <string>

namespace stele {

void LogInfo(const std::string& message);
void LogWarning(const std::string& message);

}  // namespace stele
