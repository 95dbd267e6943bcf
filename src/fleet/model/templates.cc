#include "src/fleet/model/templates.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace stele::fleet {

std::string FillTemplates(const std::string& text, const Assignment& assignment) {
  if (text.find("{{") == std::string::npos) return text;
  const StringMap values = {{".Service.ID", assignment.job},
                            {".Service.Name", assignment.job},
                            {".Node.ID", assignment.host},
                            {".Node.Hostname", assignment.host},
                            {".Task.ID", assignment.id},
                            {".Task.Name", assignment.id},
                            {".Task.Slot", absl::StrCat(assignment.slot)}};
  std::string filled;
  size_t done = 0;
  for (size_t end = 0; (end = text.find("}}", end)) != std::string::npos; end += 2) {
    constexpr size_t kLongest = 64;
    const size_t from = std::max(done, end - std::min(end, kLongest));
    const absl::string_view before = absl::string_view(text).substr(from, end - from);
    const size_t start = before.rfind("{{");
    if (start == std::string::npos) continue;
    const auto value =
        values.find(std::string(absl::StripAsciiWhitespace(before.substr(start + 2))));
    if (value == values.end()) continue;
    absl::StrAppend(&filled, text.substr(done, from + start - done), value->second);
    done = end + 2;
  }
  return filled + text.substr(done);
}

bool HasTemplates(const std::string& text) { return FillTemplates(text, {}) != text; }

}  // namespace stele::fleet
