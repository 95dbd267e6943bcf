#include "src/stele/config/partial_history.h"

#include <algorithm>
#include <functional>

#include "src/base/status_macros.h"
#include "src/command/archive_reads.h"
#include "src/command/grants.h"
#include "src/command/own_grants.h"

namespace stele::history {

absl::StatusOr<stelepb::HistoryResponse> HistoryOfReadableParts(const client::Caller& caller,
                                                                stelepb::HistoryRequest request,
                                                                std::int64_t limit,
                                                                absl::Time give_up) {
  constexpr std::int64_t kPageChanges = 1000;
  STELE_TRY_ASSIGN(const auto parts,
                   cli::ReadableParts(caller, {request.key(), request.range_end()}));
  if (parts.empty()) return cli::DeniedError();
  stelepb::HistoryResponse all;
  bool has_more = false;
  for (const client::KeyRange& part : parts) {
    request.set_key(part.key);
    request.set_range_end(part.end);
    request.clear_page();
    std::int64_t read = 0;
    do {
      request.set_limit(limit <= 0 ? kPageChanges : limit - read);
      STELE_TRY_ASSIGN(const auto page, client::HistoryWithArchive(caller, request, give_up));
      all.MergeFrom(page);
      read += page.changes_size();
      request.set_page(page.next_page());
    } while (!request.page().empty() && (limit <= 0 || read < limit));
    has_more |= !request.page().empty();
  }
  std::ranges::stable_sort(
      *all.mutable_changes(), std::greater<>(),
      [](const stelepb::Change& change) { return change.kv().mod_revision(); });
  while (limit > 0 && all.changes_size() > limit) {
    all.mutable_changes()->RemoveLast();
    has_more = true;
  }
  all.set_next_page(has_more ? "more" : "");
  return all;
}

}  // namespace stele::history
