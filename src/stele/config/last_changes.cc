#include "src/stele/config/last_changes.h"

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/stele/config/point.h"

namespace stele::history {

std::map<std::string, stelepb::Change> LastChanges(const client::Caller& caller,
                                                   const client::KeyRange& range,
                                                   std::set<std::string> keys, std::int64_t first,
                                                   std::int64_t last) {
  stelepb::HistoryRequest request;
  request.set_min_revision(first);
  request.set_max_revision(last);
  std::map<std::string, stelepb::Change> found;
  // One page often has many of the keys. Once it has none, the rest may be far behind.
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_limit(INT64_MAX);
  for (bool is_fruitful = true; is_fruitful && !keys.empty();) {
    const absl::StatusOr<stelepb::HistoryResponse> page = client::History(caller, request);
    if (!page.ok()) return found;
    const std::size_t before = keys.size();
    for (const stelepb::Change& change : page->changes()) {
      if (keys.erase(change.kv().key()) == 1) found[change.kv().key()] = change;
    }
    if (page->next_page().empty()) return found;
    request.set_page(page->next_page());
    is_fruitful = keys.size() < before;
  }
  request.clear_page();
  request.clear_range_end();
  request.set_limit(1);
  for (const std::string& key : keys) {
    request.set_key(key);
    const absl::StatusOr<stelepb::HistoryResponse> page = client::History(caller, request);
    if (!page.ok()) break;
    if (!page->changes().empty()) found[key] = page->changes(0);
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
