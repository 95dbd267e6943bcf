#include "src/fleet/transfer/backup_catalog.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {
namespace {

std::optional<Snapshot> SnapshotOf(const Json& entry) {
  if (!entry.is_object()) return std::nullopt;
  Strings words;
  std::string host;
  Snapshot snapshot;
  FromJson(entry.value("tags", Json()), words);
  FromJson(entry.value("hostname", Json()), host);
  FromJson(entry.value("id", Json()), snapshot.id);
  FromJson(entry.value("time", Json()), snapshot.time);
  StringMap tags;
  for (const std::string& word : words) {
    tags.insert(std::pair<std::string, std::string>(absl::StrSplit(word, '=')));
  }
  std::string text;
  absl::WebSafeBase64Unescape(tags["label"], &text);
  const absl::StatusOr<Volume> label = DecodeVolume(host, tags["volume"], text);
  uint32_t number = 0;
  if (!label.ok() || !ValidateHostName(label->name).ok() ||
      !absl::SimpleAtoi(tags["backup"], &number) ||
      !absl::SimpleAtoi(tags["parts"], &snapshot.parts)) {
    return std::nullopt;
  }
  snapshot.number = number;
  snapshot.label = *label;
  for (const auto kind : {Snapshot::Kind::kDraft, Snapshot::Kind::kFiles, Snapshot::Kind::kDump}) {
    snapshot.kind = kind;
    if (tags["stele"] == NameOf(kind)) return snapshot;
  }
  return std::nullopt;
}

}  // namespace

std::string NameOf(Snapshot::Kind kind) {
  return Strings{"draft", "files", "dump"}.at(static_cast<size_t>(kind));
}

std::string TagsOf(const Snapshot& snapshot) {
  return absl::StrCat("stele=", NameOf(snapshot.kind), ",volume=", snapshot.label.name,
                      ",backup=", snapshot.number, ",parts=", snapshot.parts,
                      ",label=", absl::WebSafeBase64Escape(Encode(snapshot.label)));
}

absl::StatusOr<Snapshots> DecodeSnapshots(const std::string& json) {
  const Json entries = Json::parse(json, nullptr, /*allow_exceptions=*/false);
  if (!entries.is_array() && !entries.is_null()) {
    return absl::InvalidArgumentError("restic's list of snapshots is malformed");
  }
  Snapshots snapshots;
  std::map<std::pair<int64_t, Snapshot::Kind>, int64_t> parts;
  std::map<int64_t, absl::Time> times;  // one for each backup, so that no time divides it
  for (const Json& entry : entries) {
    const std::optional<Snapshot> snapshot = SnapshotOf(entry);
    if (!snapshot) continue;
    snapshots.push_back(*snapshot);
    ++parts[{snapshot->number, snapshot->kind}];
    times[snapshot->number] = std::max(times[snapshot->number], snapshot->time);
  }
  for (Snapshot& snapshot : snapshots) {
    snapshot.time = times[snapshot.number];
    if (parts[{snapshot.number, snapshot.kind}] < snapshot.parts) {
      snapshot.kind = Snapshot::Kind::kDraft;
    }
  }
  std::ranges::stable_sort(snapshots, {}, &Snapshot::number);
  return snapshots;
}

absl::StatusOr<Snapshot> LatestSnapshot(const Snapshots& snapshots) {
  const Snapshot& last = snapshots.back();
  const Snapshot* rival = nullptr;
  const Snapshot* first = nullptr;  // of the last one's history
  for (const Snapshot& each : snapshots) {
    if (each.label.origin == last.label.origin && first == nullptr) first = &each;
    if (each.label.origin != last.label.origin) rival = &each;
  }
  if (rival == nullptr ||
      (rival < first && first->label.origin.starts_with(rival->label.origin + "."))) {
    return last;
  }
  return absl::FailedPreconditionError(
      absl::StrCat("backups ", rival->number, " and ", last.number, " of ", last.label.name,
                   " are of different copies, as after an empty start; see `stele fleet volumes "
                   "backups`, and choose one with --backup"));
}

Snapshots ExpiredSnapshots(const Snapshots& all, const Volume& volume, absl::Time keep_from) {
  constexpr int64_t kAlwaysKept = 2;
  constexpr int64_t kMostDeleted = 2;
  Snapshots own = all;
  std::erase_if(own, [&volume](const Snapshot& each) {
    return each.label.name != volume.name || each.label.origin != volume.origin;
  });
  std::map<int64_t, bool> expires;  // by number; a backup may have both a dump and files
  for (const Snapshot& each : own) {
    if (each.kind != Snapshot::Kind::kDraft) expires[each.number] = each.time < keep_from;
  }
  int64_t allowed = std::min<int64_t>(kMostDeleted, std::ssize(expires) - kAlwaysKept);
  for (auto& [number, is_due] : expires) {
    if (allowed <= 0) is_due = false;
    if (is_due) --allowed;
  }
  Snapshots expired;
  for (const Snapshot& each : own) {
    if (each.kind == Snapshot::Kind::kDraft || expires[each.number]) {
      expired.push_back(each);
    }
  }
  return expired;
}

}  // namespace stele::fleet
