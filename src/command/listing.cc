#include "src/command/listing.h"

#include "src/base/status_macros.h"

namespace stele::cli {

absl::Status PrintListing(const Session& session, const std::vector<text::Strings>& rows,
                          const text::Json& json) {
  for (const Format format : {Format::kFields, Format::kProtobuf}) {
    STELE_TRY(session.Refuse(format));
  }
  Session::Write(session.format() == Format::kJson ? text::JsonText(json) + "\n"
                                                   : text::Columns(rows));
  return absl::OkStatus();
}

}  // namespace stele::cli
