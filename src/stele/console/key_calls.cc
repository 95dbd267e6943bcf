#include "src/stele/console/key_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/base/text/yaml_tree.h"
#include "src/command/archive_reads.h"
#include "src/stele/config/point.h"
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

}  // namespace

Answer ReadRevision(const client::Caller& caller, Fields& fields) {
  const std::string key = std::max(fields.Bytes("key"), std::string(1, '\0'));
  if (!fields.status().ok()) return fields.status();
  const auto read = caller.client->Range(
      client::GetOf(client::KeyRange::One(key), {.count_only = true}), caller.options);
  if (absl::IsPermissionDenied(read.status())) return Json{{"revision", nullptr}};
  if (!read.ok()) return read.status();
  return Json{{"revision", read->header().revision()}};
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
              {"is_yaml", view.form == values::Form::kText && CheckYamlMap(kv.value()).ok()},
              {"version", kv.version()},
              {"create_revision", kv.create_revision()},
              {"mod_revision", kv.mod_revision()},
              {"lease", LeaseText(kv.lease())}};
}

absl::Status CheckYamlMap(const std::string& value) {
  text::Report report;
  const auto documents = text::ParseYaml(
      value, "the YAML", [](const std::string& text, int) { return text; }, report);
  if (!report.status().ok()) return absl::InvalidArgumentError(report.status().message());
  const bool is_map =
      documents && !documents->empty() && documents->front().kind == text::Node::Kind::kMap;
  return is_map ? absl::OkStatus() : absl::InvalidArgumentError("the YAML is no longer a map");
}

}  // namespace stele::console
