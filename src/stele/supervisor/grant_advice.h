// Tells a user who was denied which permission the command needs.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/pki/client_files.h"
#include "src/text/printable.h"

namespace stele::supervisor {

// Adds a line with the command to a PermissionDenied. `access` is "read" or "readwrite".
inline absl::Status WithGrantAdvice(const absl::Status& status, const char* access,
                                    const std::string& prefix) {
  if (!absl::IsPermissionDenied(status)) return status;
  return absl::PermissionDeniedError(absl::StrCat(
      status.message(),
      "\nAs root, allow it for one of the user's roles: ", "stele role grant-permission ROLE ",
      access, " --prefix ", text::Printable(pki::ShellWord(prefix))));
}

}  // namespace stele::supervisor
