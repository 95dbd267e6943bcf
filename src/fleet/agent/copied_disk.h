// A state directory that was last used on another machine may be a stale copy. Until that is
// settled, the ID of its mark is `copy@ADDRESS@ID`, which no store knows.
#pragma once

#include <string>

namespace stele::fleet {

// Also for a Host::dispute, which begins with the ID.
inline bool IsOfCopiedDisk(const std::string& id) { return id.starts_with("copy@"); }

inline std::string OriginalMarkId(const std::string& id) { return id.substr(id.rfind('@') + 1); }

inline std::string CopiedMarkId(const std::string& id, const std::string& address) {
  return "copy@" + address + "@" + OriginalMarkId(id);
}

}  // namespace stele::fleet
