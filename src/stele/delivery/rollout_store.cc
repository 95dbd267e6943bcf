#include "src/stele/delivery/rollout_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"
#include "src/base/text/printable.h"
#include "src/client/resumption.h"
#include "src/client/txn_builder.h"
#include "src/client/watcher.h"
#include "src/command/exit_status.h"
#include "src/raft/check.h"

namespace stele::delivery {

template <typename Visitor>
void Fields(Visitor& field, Attempt& attempt) {
  field("replica", attempt.replica);
  field("group", attempt.group);
  field("digest", attempt.digest);
  field("revision", attempt.revision);
  field("reason", attempt.reason);
}

template <typename Visitor>
void Fields(Visitor& field, RolloutState& state) {
  field("turn", state.turn);
  field("rejections", state.rejections);
}

template <typename Visitor>
void Fields(Visitor& field, ReplicaRecord& record) {
  field("group", record.group);
  field("prefixes", record.prefixes);
  field("digest", record.digest);
  field("revision", record.revision);
  field("health", record.health);
  field("reason", record.reason);
  field("skipped", record.skipped);
  field("origin", record.origin);
}

struct GoodRecord {
  std::string digest;
  std::int64_t revision = 0;
  std::int64_t read_at = 0;
  std::string cluster_id;  // as text, because many readers of JSON round large numbers
  bool expired = false;
};

template <typename Visitor>
void Fields(Visitor& field, GoodRecord& record) {
  field("digest", record.digest);
  field("revision", record.revision);
  field("read_at", record.read_at);
  field("cluster_id", record.cluster_id);
  field("expired", record.expired);
}

namespace {

constexpr char kStateName[] = "state";
constexpr char kReplicasFolder[] = "replicas/";
constexpr char kRosterFolder[] = "roster/";
constexpr char kGoodFolder[] = "good/";
// Up to release 0.7.0, the good configuration was saved here with its values.
constexpr char kCopiesFolder[] = "secrets/";

std::string DigestOf(const text::Strings& words) {
  std::string bytes;
  for (const std::string& word : words) absl::StrAppend(&bytes, word.size(), ":", word);
  return absl::BytesToHexString(Sha256Of(bytes).substr(0, 16));
}

// The digest by which the records of release 0.7.0 know these keys. It must not be stored.
std::string DigestOfValues(const text::StringMap& keys) {
  text::Strings words;
  for (const auto& [name, value] : keys) words.insert(words.end(), {name, value});
  return DigestOf(words);
}

std::string DigestOfRevisions(const Snapshot& snapshot) {
  text::Strings words = {"revisions"};
  for (const auto& [name, value] : snapshot.keys) {
    const auto layer = snapshot.layers.find(name);
    words.insert(words.end(), {name, absl::StrCat(snapshot.revisions.at(name)),
                               absl::StrCat(layer == snapshot.layers.end() ? 0 : layer->second)});
  }
  return DigestOf(words);
}

bool DecodeCopy(const stele::Entry& entry, Configuration& configuration) {
  etcdserverpb::RangeResponse copy;
  if (!copy.ParseFromString(entry.value.value_or("")) || !copy.has_header()) return false;
  text::StringMap keys;
  Layers layers;
  for (const mvccpb::KeyValue& kv : copy.kvs()) {
    keys[kv.key()] = kv.value();
    if (kv.version() > 0) layers[kv.key()] = kv.version();
  }
  configuration = {DigestOfValues(keys), copy.header().revision(),
                   std::make_shared<text::StringMap>(std::move(keys)), layers};
  configuration.cluster_id = copy.header().cluster_id();
  configuration.saved_revision = entry.mod_revision;
  configuration.is_expired = copy.more();
  configuration.last_put = configuration.read_at = configuration.revision;
  configuration.is_copy = true;
  return true;
}

// Release 0.7.0 cannot read a record in an array, and so stops. It would not know the digests, and
// would deliver a configuration that was refused.
std::string HiddenFromRelease07(const std::string& record) { return "[" + record + "]"; }

template <typename Record>
bool DecodeJson(const std::string& value, Record& record) {
  const text::Json json = text::Json::parse(value, nullptr, /*allow_exceptions=*/false);
  return text::FromJson(json.is_array() && json.size() == 1 ? json[0] : json, record).empty();
}

bool DecodeGood(const stele::Entry& entry, Configuration& configuration) {
  GoodRecord record;
  if (!DecodeJson(entry.value.value_or(""), record)) return false;
  configuration = {.digest = record.digest,
                   .revision = record.revision,
                   .read_at = record.read_at,
                   .saved_revision = entry.mod_revision,
                   .is_expired = record.expired};
  return absl::SimpleAtoi(record.cluster_id, &configuration.cluster_id);
}

// The oldest revision that can be read, if `revision` is older. Otherwise 0. A watch also tells
// that with etcd.
std::int64_t CompactionAfter(const client::Caller& caller, const std::string& prefix,
                             std::int64_t revision) {
  client::Watcher watcher(*caller.client,
                          client::WatchOf(client::KeyRange::Prefix(prefix), revision));
  const auto response = watcher.Next(absl::Now() + absl::Seconds(2));
  return response.ok() ? response->compact_revision() : 0;
}

}  // namespace

absl::Status ValidateRolloutName(const std::string& name) {
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (!name.empty() && std::ranges::all_of(name, is_allowed)) return absl::OkStatus();
  return cli::Failure(cli::kExitBadArguments,
                      "the name of a rollout consists of letters, digits, `-`, `_` and `.`");
}

std::string RolloutPrefix(const std::string& name) {
  return absl::StrCat(kRolloutsRoot, name, "/");
}

std::string ReplicaKey(const std::string& name, const std::string& id) {
  return absl::StrCat(RolloutPrefix(name), kReplicasFolder, id);
}

std::string RosterKey(const std::string& name, const std::string& id) {
  return absl::StrCat(RolloutPrefix(name), kRosterFolder, id);
}

std::string GroupOf(const text::Strings& prefixes) { return DigestOf(prefixes); }

Configuration ConfigurationOf(const Snapshot& snapshot, const Configuration& good) {
  Configuration latest = {
      .digest = DigestOfRevisions(snapshot),
      .revision = snapshot.last_put > good.revision ? snapshot.last_put : snapshot.revision,
      .keys = std::make_shared<text::StringMap>(snapshot.keys),
      .layers = snapshot.layers,
      .last_put = snapshot.last_put,
      .read_at = snapshot.revision,
      .aliases = {DigestOfValues(snapshot.keys)}};
  if (latest.IsKnownAs(good.digest)) latest.revision = good.revision;
  return latest;
}

absl::StatusOr<Configuration> RecoverKeys(const client::Caller& caller,
                                          const text::Strings& prefixes, Configuration good,
                                          const Snapshot& latest) {
  STELE_CHECK(!prefixes.empty());
  const auto is_at = [&](std::int64_t revision) -> absl::StatusOr<bool> {
    if (revision <= 0) return false;
    const absl::StatusOr<Snapshot> past = ReadKeys(caller, prefixes, revision);
    if (client::IsOutage(past.status())) return past.status();
    if (!past.ok()) return false;
    const Configuration found = ConfigurationOf(*past, good);
    if (!found.IsKnownAs(good.digest)) return false;
    good = found;
    return true;
  };
  // The keys may have stayed the same long after they were saved, and so outlived a compaction.
  for (const std::int64_t revision : {latest.last_put - 1, good.read_at}) {
    STELE_TRY_ASSIGN(const bool is_found, is_at(revision));
    if (is_found) return good;
  }
  STELE_TRY_ASSIGN(const bool is_found, is_at(CompactionAfter(caller, prefixes[0], good.read_at)));
  if (!is_found && good.is_copy) {
    good.aliases = {std::exchange(good.digest, absl::StrCat("copy-", good.revision))};
  }
  good.is_lost = good.keys == nullptr;
  return good;
}

std::string EncodeReplica(const ReplicaRecord& record) {
  return text::JsonText(text::ToJson(record));
}

std::string EncodeLiveReplica(const ReplicaRecord& record) {
  return HiddenFromRelease07(EncodeReplica(record));
}

absl::StatusOr<RolloutView> DecodeRollout(const std::string& name, const stele::Changes& records) {
  RolloutView view;
  const std::string prefix = RolloutPrefix(name);
  for (const stele::Entry& entry : records.entries) {
    absl::string_view rest = entry.key;
    if (!entry.value || !absl::ConsumePrefix(&rest, prefix)) continue;
    bool is_valid = true;
    if (rest == kStateName) {
      view.state_revision = entry.mod_revision;
      is_valid = DecodeJson(*entry.value, view.state);
    } else if (absl::ConsumePrefix(&rest, kReplicasFolder)) {
      ReplicaRecord& replica = view.replicas[std::string(rest)];
      replica.is_of_release_0_7 = !entry.value->starts_with('[');
      is_valid = DecodeJson(*entry.value, replica);
    } else if (absl::ConsumePrefix(&rest, kRosterFolder)) {
      is_valid = DecodeJson(*entry.value, view.roster[std::string(rest)]);
      view.roster[std::string(rest)].joined_revision = entry.mod_revision;
    } else if (absl::ConsumePrefix(&rest, kGoodFolder)) {
      is_valid = DecodeGood(entry, view.good[std::string(rest)]);
    } else if (absl::ConsumePrefix(&rest, kCopiesFolder)) {
      // It comes later in the order of keys, and is the newer one, because each save deletes it.
      is_valid = DecodeCopy(entry, view.good[std::string(rest)]);
    }
    if (!is_valid) {
      return absl::DataLossError(text::Quoted(entry.key) + " is malformed; delete that key");
    }
  }
  return view;
}

absl::Status WriteRollout(const client::Caller& caller, const std::string& name,
                          const RolloutView& view, const RolloutState& state,
                          const std::string& group, const std::optional<Configuration>& good) {
  const std::string prefix = RolloutPrefix(name);
  std::string value = text::JsonText(text::ToJson(state));
  if (!state.rejections.empty()) value = HiddenFromRelease07(value);
  client::TxnBuilder txn;
  txn.When(client::ModRevisionOf(prefix + kStateName) == view.state_revision)
      .Then(client::PutOf(prefix + kStateName, value));
  if (good) {
    const GoodRecord record = {good->digest, good->revision, good->read_at,
                               absl::StrCat(view.cluster_id), good->is_expired};
    txn.Then(client::PutOf(absl::StrCat(prefix, kGoodFolder, group),
                           text::JsonText(text::ToJson(record))))
        .Then(client::DeleteOf(client::KeyRange::One(absl::StrCat(prefix, kCopiesFolder, group))));
  }
  const auto response = txn.Commit(*caller.client, caller.options);
  if (!response.ok() || response->succeeded()) return response.status();
  return absl::AbortedError("the rollout has changed meanwhile; run the command again");
}

}  // namespace stele::delivery
