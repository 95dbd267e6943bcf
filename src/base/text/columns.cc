#include "src/base/text/columns.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "src/base/text/printable.h"

namespace stele::text {

std::string Columns(const std::vector<Strings>& rows) {
  std::vector<size_t> widths;
  for (const Strings& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], Printable(row[i]).size());
    }
  }
  std::string text;
  for (const Strings& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      std::string cell = Printable(row[i]);
      cell.resize(widths[i] + 2, ' ');
      line += cell;
    }
    absl::StripTrailingAsciiWhitespace(&line);
    text.append(line).append("\n");
  }
  return text;
}

}  // namespace stele::text
