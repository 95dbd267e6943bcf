// The releases of other programs that the tests of this release have run. Pure.
#pragma once

#include <string>
#include <utility>

namespace stele::fleet {

using ProgramVersion = std::pair<int, int>;  // major and minor

// The first one in a program's output; 0.0 if there is none.
ProgramVersion VersionIn(const std::string& text);

// Such as `restic 0.12, but Stele is tested with 0.14 to 0.19`. Empty if it is in that range, or if
// `version_text` has no version.
std::string UntestedVersion(const std::string& program, const std::string& version_text);

}  // namespace stele::fleet
