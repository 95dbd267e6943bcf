#include "src/stele/console/history_calls.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/command/archive_reads.h"

namespace stele::console {
namespace {

constexpr int kChangesInPage = 20;

// History for servers that lack it: reads the key just before each of its versions. The page token
// is the revision to go on from.
absl::StatusOr<stelepb::HistoryResponse> HistoryByRanges(const client::Caller& caller,
                                                         const stelepb::HistoryRequest& request) {
  if (!request.range_end().empty()) {
    return absl::UnimplementedError(
        "this server cannot list the changes in a folder, because it is not Stele; open a "
        "key to see its earlier versions");
  }
  std::int64_t revision = 0;
  if (!request.page().empty() && !absl::SimpleAtoi(request.page(), &revision)) {
    return absl::InvalidArgumentError("\"page\" must come from the previous answer");
  }
  const auto read_at = [&](std::int64_t at) {
    return caller.client->Range(
        client::GetOf(client::KeyRange::One(request.key()), {.revision = at}), caller.options);
  };
  stelepb::HistoryResponse history;
  absl::StatusOr<etcdserverpb::RangeResponse> read = read_at(revision);
  while (read.ok() && !read->kvs().empty()) {
    if (history.changes_size() == kChangesInPage) {
      history.set_next_page(absl::StrCat(revision));
      break;
    }
    stelepb::Change* const change = history.add_changes();
    *change->mutable_kv() = read->kvs(0);
    if (change->kv().version() == 1) break;
    change->set_type(stelepb::Change::UPDATE);
    revision = change->kv().mod_revision() - 1;
    read = read_at(revision);
    if (read.ok() && !read->kvs().empty()) *change->mutable_prev_kv() = read->kvs(0);
  }
  if (!read.ok() && !absl::IsOutOfRange(read.status())) return read.status();
  return history;
}

Json ChangeJson(const stelepb::Change& change, const values::ViewOptions& view) {
  client::KeyChange sides;
  if (change.has_prev_kv()) sides.before = change.prev_kv();
  if (change.type() != stelepb::Change::DELETE) sides.after = change.kv();
  Json json = sides.before || sides.after
                  ? DiffJson(sides, {"before", "after"}, view)
                  : Json{{"key", Encoded(change.kv().key())}, {"diff", ""}, {"is_cut", false}};
  json["type"] = absl::AsciiStrToLower(stelepb::Change::Type_Name(change.type()));
  json["cause"] = absl::AsciiStrToLower(stelepb::Change::Cause_Name(change.cause()));
  json["revision"] = change.kv().mod_revision();
  json["time_ms"] = change.time_ms();
  json["user"] = text::Printable(change.user());
  json["message"] = Encoded(change.message());
  json["has_before"] = change.has_prev_kv() || change.type() == stelepb::Change::CREATE;
  return json;
}

}  // namespace

Answer ReadHistory(const client::Caller& caller, Fields& fields) {
  const client::KeyRange range = fields.Range();
  stelepb::HistoryRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_page(fields.Bytes("page"));
  request.set_limit(kChangesInPage);
  request.set_with_values(true);
  const values::ViewOptions view = fields.View();
  const bool uses_archive = fields.Flag("use_archive");
  if (!fields.status().ok()) return fields.status();
  absl::StatusOr<stelepb::HistoryResponse> history =
      uses_archive ? client::HistoryWithArchive(caller, request) : client::History(caller, request);
  const bool is_partial = absl::IsUnimplemented(history.status());
  if (is_partial) history = HistoryByRanges(caller, request);
  if (!history.ok()) return history.status();
  Json changes = Json::array();
  for (const stelepb::Change& change : history->changes()) {
    changes.push_back(ChangeJson(change, view));
  }
  return Json{{"changes", std::move(changes)},
              {"next_page", Encoded(history->next_page())},
              {"compact_revision", history->compact_revision()},
              {"has_archive", history->has_archive()},
              {"archive_note", text::Printable(history->archive_note())},
              {"is_partial", is_partial}};
}

}  // namespace stele::console
