#include "src/stele/history/last_changes.h"

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/stele/history/point.h"

namespace stele::history {

std::map<std::string, stelepb::Change> LastChanges(const client::Caller& caller,
                                                   const client::KeyRange& range,
                                                   std::set<std::string> keys, std::int64_t first,
                                                   std::int64_t last) {
  stelepb::HistoryRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_min_revision(first);
  request.set_max_revision(last);
  request.set_limit(INT64_MAX);
  std::map<std::string, stelepb::Change> found;
  while (!keys.empty()) {
    const absl::StatusOr<stelepb::HistoryResponse> page = client::History(caller, request);
    if (!page.ok()) break;
    for (const stelepb::Change& change : page->changes()) {
      if (keys.erase(change.kv().key()) == 1) found[change.kv().key()] = change;
    }
    if (page->next_page().empty()) break;
    request.set_page(page->next_page());
  }
  return found;
}

std::string RevisionText(std::int64_t revision, const stelepb::Change& change) {
  std::string line = absl::StrCat("revision ", revision);
  if (change.time_ms() != 0) {
    absl::StrAppend(&line, " (", client::TimeText(change.time_ms()),
                    change.user().empty() ? "" : ", user ", change.user(), ")");
  }
  if (!change.message().empty()) absl::StrAppend(&line, ": ", change.message());
  return text::Printable(line);
}

}  // namespace stele::history
