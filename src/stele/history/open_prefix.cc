#include "src/stele/history/open_prefix.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::history {

bool IsOpenPrefix(std::string_view prefix) {
  return !prefix.empty() && !absl::ascii_ispunct(static_cast<unsigned char>(prefix.back()));
}

bool IsNeighbour(std::string_view prefix, std::string_view key) {
  if (!IsOpenPrefix(prefix) || key.size() == prefix.size()) return false;
  // Where folders end in a slash, /svc/web.old is not inside /svc/web.
  const std::string_view separators = prefix.find('/') == std::string_view::npos ? "/:." : "/";
  return separators.find(key[prefix.size()]) == std::string_view::npos;
}

std::string OpenPrefixWarning(const std::string& prefix) {
  return absl::StrCat("the prefix ", text::Quoted(prefix),
                      " does not end in a separator, so it also matches keys such as ",
                      text::Quoted(prefix + "2/x"), "; for the folder, write ",
                      text::Quoted(prefix + "/"));
}

}  // namespace stele::history
