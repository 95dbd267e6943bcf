#include "src/stele/config/visible_keys.h"

#include "src/base/status_macros.h"
#include "src/command/own_grants.h"
#include "src/stele/config/key_diff.h"

namespace stele::client {

absl::StatusOr<VisibleRanges> ScanVisible(const Caller& caller, const std::string& prefix,
                                          std::int64_t revision, bool keys_only,
                                          absl::FunctionRef<void(mvccpb::KeyValue&)> take) {
  VisibleRanges visible;
  visible.revision = revision;
  const auto scan = [&](const KeyRange& range) {
    RangeReader reader(caller, range, visible.revision, keys_only);
    for (; reader.Peek() != nullptr; reader.Next()) take(*reader.Peek());
    if (!reader.status().ok()) return reader.status();
    visible.revision = reader.revision();
    visible.ranges.push_back(range);
    return absl::OkStatus();
  };
  absl::Status status = scan(KeyRange::Prefix(prefix));
  visible.is_whole = status.ok();
  if (status.ok()) return visible;
  if (!absl::IsPermissionDenied(status)) return status;
  STELE_TRY_ASSIGN(const auto parts, cli::ReadableParts(caller, KeyRange::Prefix(prefix)));
  // A user whose roles are unknown may still have a grant for the folder.
  for (const KeyRange& part : parts.empty() ? std::vector{KeyRange::Prefix(prefix + "/")} : parts) {
    status = scan(part);
    if (!status.ok() && !absl::IsPermissionDenied(status)) return status;
  }
  return visible;
}

}  // namespace stele::client
