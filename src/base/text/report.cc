#include "src/base/text/report.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/text/printable.h"

namespace stele::text {

void Report::Error(const Location& where, const std::string& message) {
  Add(where, message, errors_);
}

void Report::Warn(const Location& where, const std::string& message) {
  Add(where, message, warnings_);
}

absl::Status Report::status() const {
  if (errors_.kept.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrJoin(Lines(errors_), "\n"));
}

void Report::Add(const Location& where, const std::string& message, Messages& messages) {
  constexpr size_t kMaxKept = 10'000;
  if (messages.kept.size() == kMaxKept) {
    ++messages.dropped;
  } else {
    messages.kept.emplace(where.file, where.line, message);
  }
}

Strings Report::Lines(const Messages& messages) {
  constexpr size_t kMaxLines = 100;
  Strings lines;
  for (const auto& [file, line, message] : messages.kept) {
    if (lines.size() == kMaxLines) {
      lines.push_back(
          absl::StrCat("and ", messages.kept.size() + messages.dropped - kMaxLines, " more"));
      break;
    }
    const std::string number = line == 0 ? "" : absl::StrCat(":", line);
    lines.push_back(Printable(absl::StrCat(file, number, ": ", message)));
  }
  return lines;
}

}  // namespace stele::text
