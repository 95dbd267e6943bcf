#include "src/stele/delivery/snapshot.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/resumption.h"
#include "src/command/grants.h"
#include "src/stele/config/key_diff.h"
#include "src/stele/delivery/layers.h"
#include "src/stele/status/queues.h"

namespace stele::delivery {
namespace {

// For a key that is named after its lease. Services register under such names too, so one with a
// value is data unless `stele elect` has written it.
absl::StatusOr<bool> IsPlaceInQueue(const client::Caller& caller, const stele::Entry& entry) {
  if (entry.value == "") return true;
  stelepb::HistoryRequest request;
  request.set_key(entry.key);
  request.set_min_revision(entry.mod_revision);
  request.set_max_revision(entry.mod_revision);
  const absl::StatusOr<stelepb::HistoryResponse> history = client::History(caller, request);
  if (client::IsOutage(history.status())) return history.status();
  return history.ok() && !history->changes().empty() &&
         history->changes(0).message().starts_with(status::kHostNote);
}

}  // namespace

absl::StatusOr<stele::Changes> ReadPrefix(const client::Caller& caller, const std::string& prefix,
                                          std::int64_t revision, std::uint64_t* cluster_id) {
  constexpr std::size_t kBytesMax = std::size_t{64} << 20U;
  stele::Changes keys{.is_snapshot = true};
  client::RangeReader reader(caller, client::KeyRange::Prefix(prefix), revision);
  std::size_t bytes = 0;
  for (mvccpb::KeyValue* kv = reader.Peek(); kv != nullptr; reader.Next(), kv = reader.Peek()) {
    bytes += kv->ByteSizeLong();
    if (bytes > kBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the keys under ", text::Quoted(prefix), " have more than 64 MiB; use a longer prefix"));
    }
    keys.entries.push_back({kv->key(), std::move(*kv->mutable_value()), kv->mod_revision(),
                            kv->version(), kv->lease()});
  }
  if (absl::IsPermissionDenied(reader.status())) {
    return cli::WithGrantAdvice(
        absl::PermissionDeniedError("the user needs permission to read the prefix " +
                                    text::Quoted(prefix)),
        {cli::KeyGrant::Read(prefix)});
  }
  if (!reader.status().ok()) return reader.status();
  keys.revision = reader.revision();
  if (cluster_id != nullptr) *cluster_id = reader.cluster_id();
  return keys;
}

absl::StatusOr<Snapshot> ReadKeys(const client::Caller& caller, const text::Strings& prefixes,
                                  std::int64_t revision) {
  Snapshot snapshot = {.revision = revision};
  for (const std::string& prefix : prefixes) {
    STELE_TRY_ASSIGN(stele::Changes keys, ReadPrefix(caller, prefix, snapshot.revision));
    snapshot.revision = keys.revision;
    text::StringMap layer;
    bool is_empty = true;
    for (stele::Entry& entry : keys.entries) {
      if (entry.key.starts_with(kRolloutsRoot)) continue;
      std::optional<std::string> queue = status::QueueNameOf(entry.key, entry.lease);
      STELE_TRY_ASSIGN(const bool is_place, queue ? IsPlaceInQueue(caller, entry) : false);
      if (!is_place) queue.reset();
      (queue ? snapshot.queue_keys : layer)[entry.key.substr(prefix.size())] =
          entry.value.value_or("");
      if (!queue) {
        snapshot.last_put = std::max(snapshot.last_put, entry.mod_revision);
        snapshot.revisions[entry.key.substr(prefix.size())] = entry.mod_revision;
      }
      // The prefix itself may be an election, whose candidates a template lists.
      is_empty &= queue && (*queue + "/" != prefix || entry.value == "");
    }
    if (const std::int64_t number = &prefix - prefixes.data(); number > 0) {
      for (const auto& [name, value] : layer) snapshot.layers[name] = number;
    }
    snapshot.keys = Overlay(std::move(snapshot.keys), std::move(layer));
    if (is_empty) snapshot.empty_prefixes.push_back(prefix);
  }
  std::erase_if(snapshot.layers,
                [&snapshot](const auto& each) { return !snapshot.keys.contains(each.first); });
  return snapshot;
}

}  // namespace stele::delivery
