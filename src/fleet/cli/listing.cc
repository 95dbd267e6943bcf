#include "src/fleet/cli/listing.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

std::string Columns(const std::vector<Words>& rows) {
  std::vector<size_t> widths;
  for (const Words& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], Printable(row[i]).size());
    }
  }
  std::string text;
  for (const Words& row : rows) {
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

absl::Status PrintListing(const cli::Session& session, const std::vector<Words>& rows,
                          const Json& json) {
  for (const cli::Format format : {cli::Format::kFields, cli::Format::kProtobuf}) {
    if (absl::Status refused = session.Refuse(format); !refused.ok()) return refused;
  }
  cli::Session::Write(session.format() == cli::Format::kJson ? JsonText(json) + "\n"
                                                             : Columns(rows));
  return absl::OkStatus();
}

}  // namespace stele::fleet
