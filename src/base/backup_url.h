// The backup's errors and problems suggest `stele backup enable URL`, with that very word. The
// member or the command that shows one fills in the URL.
#pragma once

#include <string>

#include "absl/strings/str_replace.h"

namespace stele {

// `url_word` is quoted for the shell.
inline std::string WithBackupUrl(const std::string& text, const std::string& url_word) {
  return absl::StrReplaceAll(text,
                             {{"`stele backup enable URL", "`stele backup enable " + url_word}});
}

}  // namespace stele
