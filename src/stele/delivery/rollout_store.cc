#include "src/stele/delivery/rollout_store.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/sha256.h"
#include "src/base/text/json_fields.h"
#include "src/base/text/printable.h"
#include "src/client/txn_builder.h"
#include "src/command/exit_status.h"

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

namespace {

constexpr char kStateName[] = "state";
constexpr char kReplicasFolder[] = "replicas/";
constexpr char kRosterFolder[] = "roster/";
// History and the console mask what is in a folder of this name.
constexpr char kCopiesFolder[] = "secrets/";

std::string DigestOf(const text::Strings& words) {
  std::string bytes;
  for (const std::string& word : words) absl::StrAppend(&bytes, word.size(), ":", word);
  return absl::BytesToHexString(Sha256Of(bytes).substr(0, 16));
}

Configuration WithDigest(text::StringMap keys, const Layers& layers, std::int64_t revision) {
  text::Strings words;
  for (const auto& [name, value] : keys) words.insert(words.end(), {name, value});
  return {DigestOf(words), revision, std::make_shared<text::StringMap>(std::move(keys)), layers};
}

// Names and values may be any bytes, so this is not JSON.
etcdserverpb::RangeResponse CopyOf(const text::StringMap& keys, const Layers& layers,
                                   std::int64_t revision) {
  etcdserverpb::RangeResponse copy;
  copy.mutable_header()->set_revision(revision);
  for (const auto& [name, value] : keys) {
    mvccpb::KeyValue& kv = *copy.add_kvs();
    kv.set_key(name);
    kv.set_value(value);
    if (layers.contains(name)) kv.set_version(layers.at(name));
  }
  return copy;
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
  configuration = WithDigest(std::move(keys), layers, copy.header().revision());
  configuration.cluster_id = copy.header().cluster_id();
  configuration.saved_revision = entry.mod_revision;
  configuration.is_expired = copy.more();
  return true;
}

template <typename Record>
bool DecodeJson(const std::string& value, Record& record) {
  return text::FromJson(text::Json::parse(value, nullptr, /*allow_exceptions=*/false), record)
      .empty();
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
  const Configuration latest =
      WithDigest(snapshot.keys, snapshot.layers,
                 snapshot.last_put > good.revision ? snapshot.last_put : snapshot.revision);
  return latest.digest == good.digest ? good : latest;
}

absl::Status CheckCopySize(const text::StringMap& keys) {
  if (CopyOf(keys, {}, 0).ByteSizeLong() <= std::size_t{1} << 20U) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "the keys have more than 1 MiB, which is too much for --rollout; use a longer prefix");
}

std::string EncodeReplica(const ReplicaRecord& record) {
  return text::JsonText(text::ToJson(record));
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
      is_valid = DecodeJson(*entry.value, view.replicas[std::string(rest)]);
    } else if (absl::ConsumePrefix(&rest, kRosterFolder)) {
      is_valid = DecodeJson(*entry.value, view.roster[std::string(rest)]);
      view.roster[std::string(rest)].joined_revision = entry.mod_revision;
    } else if (absl::ConsumePrefix(&rest, kCopiesFolder)) {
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
  client::TxnBuilder txn;
  txn.When(client::ModRevisionOf(prefix + kStateName) == view.state_revision)
      .Then(client::PutOf(prefix + kStateName, text::JsonText(text::ToJson(state))));
  if (good) {
    etcdserverpb::RangeResponse copy = CopyOf(*good->keys, good->layers, good->revision);
    copy.mutable_header()->set_cluster_id(view.cluster_id);
    copy.set_more(good->is_expired);
    txn.Then(client::PutOf(absl::StrCat(prefix, kCopiesFolder, group), copy.SerializeAsString()));
  }
  const auto response = txn.Commit(*caller.client, caller.options);
  if (!response.ok() || response->succeeded()) return response.status();
  return absl::AbortedError("the rollout has changed meanwhile; run the command again");
}

}  // namespace stele::delivery
