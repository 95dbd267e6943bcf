// Keeps a file's content or a URL's password, given in place of a name, out of an error. Pure.
#pragma once

#include <string>
#include <vector>

namespace stele::cli {

// Replaces what `message` repeats of those `words` of the command line that have several lines, a
// `name: value` pair or a URL with a password. If a file is missing, NAME=VALUE counts too.
std::string WithoutPastedText(std::string message, const std::vector<std::string>& words);

}  // namespace stele::cli
