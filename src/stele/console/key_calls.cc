#include "src/stele/console/key_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "src/base/status_macros.h"
#include "src/command/archive_reads.h"
#include "src/stele/history/point.h"
#include "src/stele/values/json_text.h"

namespace stele::console {
namespace {

constexpr int kFolderEntries = 200;

// ListFolder for servers that lack it. It takes up to two more calls for each folder. The page
// token is the key to go on from.
absl::StatusOr<stelepb::ListFolderResponse> ListFolderByRanges(const client::Caller& caller,
                                                               const std::string& prefix,
                                                               const std::string& page) {
  stelepb::ListFolderResponse listed;
  client::KeyRange rest = client::KeyRange::Prefix(prefix);
  rest.key = std::max(rest.key, page);
  while (listed.entries_size() < kFolderEntries) {
    STELE_TRY_ASSIGN(
        const auto read,
        caller.client->Range(client::GetOf(rest, {.limit = kFolderEntries - listed.entries_size(),
                                                  .keys_only = true}),
                             caller.options));
    for (const mvccpb::KeyValue& kv : read.kvs()) {
      if (kv.key() < rest.key) continue;  // in the folder that was just added
      stelepb::FolderEntry* const entry = listed.add_entries();
      const std::size_t slash = kv.key().find('/', prefix.size());
      if (slash == std::string::npos) {
        *entry->mutable_kv() = kv;
        rest.key = kv.key() + '\0';
        continue;
      }
      const client::KeyRange folder = client::KeyRange::Prefix(kv.key().substr(0, slash + 1));
      STELE_TRY_ASSIGN(
          const auto counted,
          caller.client->Range(client::GetOf(folder, {.count_only = true}), caller.options));
      entry->mutable_kv()->set_key(folder.key);
      entry->set_is_folder(true);
      entry->set_count(counted.count());
      rest.key = folder.end;
    }
    if (!read.more()) return listed;
  }
  listed.set_next_page(rest.key);
  return listed;
}

// One page of a search.
class Search {
 public:
  explicit Search(const std::string& text) : text_(absl::AsciiStrToLower(text)) {}

  // Returns false once the page is full.
  bool Take(const etcdserverpb::RangeResponse& piece) {
    for (const mvccpb::KeyValue& kv : piece.kvs()) {
      if (scanned_ >= kKeysMax || bytes_ >= kBytesMax || keys_.size() >= kMatchesMax) {
        next_page_ = kv.key();
        return false;
      }
      ++scanned_;
      bytes_ += kv.key().size() + kv.value().size();
      if (Matches(kv.key()) || Matches(kv.value())) keys_.push_back(Encoded(kv.key()));
    }
    return true;
  }

  void ContinueAt(std::string key) { next_page_ = std::move(key); }

  Json Result() const {
    return {{"keys", keys_}, {"scanned", scanned_}, {"next_page", Encoded(next_page_)}};
  }

 private:
  static constexpr std::int64_t kKeysMax = 50'000;
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20U;
  static constexpr std::size_t kMatchesMax = 100;

  bool Matches(const std::string& bytes) const {
    return absl::StrContains(absl::AsciiStrToLower(bytes), text_);
  }

  const std::string text_;
  Json keys_ = Json::array();
  std::int64_t scanned_ = 0;
  std::size_t bytes_ = 0;
  std::string next_page_;
};

}  // namespace

Answer ReadRevision(const client::Caller& caller, Fields& fields) {
  const std::string key = std::max(fields.Bytes("key"), std::string(1, '\0'));
  if (!fields.status().ok()) return fields.status();
  STELE_TRY_ASSIGN(const auto read, caller.client->Range(client::GetOf(client::KeyRange::One(key),
                                                                       {.count_only = true}),
                                                         caller.options));
  return Json{{"revision", read.header().revision()}};
}

Answer ReadFolder(const client::Caller& caller, Fields& fields) {
  stelepb::ListFolderRequest request;
  request.set_prefix(fields.Bytes("prefix"));
  request.set_page(fields.Bytes("page"));
  request.set_limit(kFolderEntries);
  if (!fields.status().ok()) return fields.status();
  absl::StatusOr<stelepb::ListFolderResponse> listed = client::ListFolder(caller, request);
  if (absl::IsUnimplemented(listed.status())) {
    listed = ListFolderByRanges(caller, request.prefix(), request.page());
  }
  if (!listed.ok()) return listed.status();
  Json entries = Json::array();
  for (const stelepb::FolderEntry& entry : listed->entries()) {
    Json& item = entries.emplace_back();
    item["key"] = Encoded(entry.kv().key());
    item["is_folder"] = entry.is_folder();
    item["count"] = entry.count();
    item["has_more_keys"] = entry.has_more_keys();
    item["mod_revision"] = entry.kv().mod_revision();
  }
  return Json{{"entries", std::move(entries)}, {"next_page", Encoded(listed->next_page())}};
}

Answer SearchKeys(const client::Caller& caller, Fields& fields) {
  client::KeyRange range = client::KeyRange::Prefix(fields.Bytes("prefix"));
  range.key = std::max(range.key, fields.Bytes("page"));
  Search search(fields.Bytes("text"));
  etcdserverpb::RangeRequest request =
      client::GetOf(range, {.keys_only = !fields.Flag("in_values")});
  if (!fields.status().ok()) return fields.status();
  const absl::Status streamed = caller.client->RangeStream(
      request, [&](const etcdserverpb::RangeResponse& piece) { return search.Take(piece); },
      caller.options);
  if (streamed.ok()) return search.Result();
  if (!absl::IsUnimplemented(streamed)) return streamed;
  request.set_limit(request.keys_only() ? 10'000 : 200);
  STELE_TRY_ASSIGN(const auto read, caller.client->Range(request, caller.options));
  if (search.Take(read) && read.more()) search.ContinueAt(read.kvs().rbegin()->key() + '\0');
  return search.Result();
}

Answer LookUpKey(const client::Caller& caller, Fields& fields) {
  const std::string prefix = fields.Bytes("prefix");
  const std::string text = fields.Bytes("text");
  if (!fields.status().ok()) return fields.status();
  std::set<std::string> candidates = {prefix + text, text};
  if (prefix.empty()) candidates.insert("/" + text);
  Json keys = Json::array();
  for (const std::string& key : candidates) {
    const auto exact = caller.client->Range(
        client::GetOf(client::KeyRange::One(key), {.keys_only = true}), caller.options);
    if (exact.ok() && !exact->kvs().empty()) keys.push_back(Encoded(key));
    if (absl::IsUnavailable(exact.status())) return exact.status();
  }
  return Json{{"keys", std::move(keys)}};
}

Answer ReadKey(const client::Caller& caller, Fields& fields) {
  const client::KeyRange range = client::KeyRange::One(fields.Range().key);
  const std::int64_t revision = fields.Number("revision");
  const values::ViewOptions options = fields.View();
  if (!fields.status().ok()) return fields.status();
  const auto read = client::RangeWithArchive(caller, client::GetOf(range, {.revision = revision}));
  if (!read.ok()) return client::ExplainRevisionError(caller, range, revision, read.status());
  const mvccpb::KeyValue& kv =
      read->kvs().empty() ? mvccpb::KeyValue::default_instance() : read->kvs(0);
  const values::View view = values::ViewOf(kv.key(), kv.value(), options);
  const bool is_json = view.form == values::Form::kJson && !view.is_masked;
  return Json{{"exists", !read->kvs().empty()},
              {"value", Encoded(view.is_masked ? view.Text() : kv.value())},
              {"size", kv.value().size()},
              {"is_masked", view.is_masked},
              {"kind", view.kind},
              {"yaml", view.form == values::Form::kYaml ? view.Text() : ""},
              {"indented", is_json ? values::ForEditing(kv.value()) : ""},
              {"version", kv.version()},
              {"create_revision", kv.create_revision()},
              {"mod_revision", kv.mod_revision()},
              {"lease", LeaseText(kv.lease())}};
}

}  // namespace stele::console
