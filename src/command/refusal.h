// Completes the last message of a command that was denied, so that it says what is missing.
#pragma once

#include <string>

namespace stele::cli {

bool IsRefusal(const std::string& message);

// A refusal that names no grant (grants.h) needs the root role. Pure.
std::string CompleteRefusal(const std::string& message);

}  // namespace stele::cli
