#include "src/storage/etcd/etcd_members.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "fmt/format.h"
#include "google/protobuf/stubs/common.h"
#include "src/base/status_macros.h"
#include "src/storage/etcd/etcd_entry.h"
#include "src/storage/wal/crc32c.h"

namespace stele::storage {
namespace {

using nlohmann::json;
using Strings = google::protobuf::RepeatedPtrField<std::string>;

json ParseJson(const std::string& text) { return json::parse(text, nullptr, false); }

// Null if `object` has no such field.
const json& Field(const json& object, const char* name) {
  static const json none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

std::string Text(const json& value) { return value.is_string() ? value.get<std::string>() : ""; }

bool IsTrue(const json& value) { return value.is_boolean() && value.get<bool>(); }

void TakeTexts(const json& list, Strings* texts) {
  texts->Clear();
  for (const json& each : list) texts->Add(Text(each));
}

// 0 if `text` is no ID.
std::uint64_t HexId(std::string_view text) {
  std::uint64_t id = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), end, id, 16).ptr == end ? id : 0;
}

void TakeRaftAttributes(const json& attributes, stelepb::MemberRecord* member) {
  TakeTexts(Field(attributes, "peerURLs"), member->mutable_peer_urls());
  member->set_is_learner(IsTrue(Field(attributes, "isLearner")));
}

void TakeAttributes(const json& attributes, stelepb::MemberRecord* member) {
  member->set_name(Text(Field(attributes, "name")));
  TakeTexts(Field(attributes, "clientURLs"), member->mutable_client_urls());
}

const json& Child(const json& node, const char* name) {
  return Field(Field(node, "Children"), name);
}

json ValueOf(const json& node) { return ParseJson(Text(Field(node, "Value"))); }

bool UsesUrlOfAnother(const EtcdMembers& cluster, const stelepb::MemberRecord& member) {
  return std::ranges::any_of(cluster.members, [&member](const auto& other) {
    const Strings& taken = other.second.peer_urls();
    return other.first != member.id() &&
           std::find_first_of(taken.begin(), taken.end(), member.peer_urls().begin(),
                              member.peer_urls().end()) != taken.end();
  });
}

absl::Status Unclear(const etcdfilespb::Entry& entry, std::string_view what) {
  return absl::FailedPreconditionError(
      fmt::format("entry {} of etcd's WAL {}", entry.index(), what));
}

absl::Status ChangeMembers(const etcdfilespb::Entry& entry, const etcdfilespb::ConfChange& change,
                           EtcdMembers* cluster) {
  using etcdfilespb::ConfChange;
  cluster->changed_at = entry.index();
  const std::uint64_t id = change.member_id();
  if (cluster->removed.contains(id)) return absl::OkStatus();
  const auto known = cluster->members.find(id);
  const bool is_known = known != cluster->members.end();
  if (change.type() == ConfChange::REMOVE) {
    if (cluster->members.erase(id) > 0) cluster->removed.insert(id);
    return absl::OkStatus();
  }
  const json given = ParseJson(change.member_json());
  if (!given.is_object() || id == 0 || !ConfChange::Type_IsValid(change.type())) {
    return Unclear(entry, "is a membership change of an unknown kind");
  }
  if (IsTrue(Field(given, "isPromote"))) {
    if (is_known) known->second.set_is_learner(false);
    return absl::OkStatus();
  }
  stelepb::MemberRecord member;
  member.set_id(id);
  TakeRaftAttributes(given, &member);
  if (UsesUrlOfAnother(*cluster, member)) return absl::OkStatus();
  if (change.type() == ConfChange::UPDATE) {
    // Raft keeps a learner a learner, whatever the update says.
    if (is_known) *known->second.mutable_peer_urls() = member.peer_urls();
    return absl::OkStatus();
  }
  if (is_known) return absl::OkStatus();
  TakeAttributes(given, &member);
  // If etcd rejected this learner as one too many, its limit is not recorded. Keeping a learner
  // that never starts changes no quorum.
  cluster->members[id] = std::move(member);
  return absl::OkStatus();
}

void ApplyV2(const etcdfilespb::V2Request& request, EtcdMembers* cluster) {
  constexpr std::string_view kMembers = "/0/members/";
  constexpr std::string_view kAttributes = "/attributes";
  std::string_view path = request.path();
  const bool adds = request.method() == "PUT" || request.method() == "POST";
  cluster->v2_keys.Apply(request);
  if (!adds || !path.starts_with(kMembers)) return;
  path.remove_prefix(kMembers.size());
  if (!path.ends_with(kAttributes)) return;
  path.remove_suffix(kAttributes.size());
  const auto member = cluster->members.find(HexId(path));
  if (member != cluster->members.end()) TakeAttributes(ParseJson(request.value()), &member->second);
}

void TakeV2Keys(const json& root, V2Keys* keys) {
  // Without recursion, because clients choose the depth.
  std::vector<std::pair<std::string, const json*>> directories = {{"", &root}};
  while (!directories.empty()) {
    const auto [path, directory] = std::move(directories.back());
    directories.pop_back();
    const json& children = Field(*directory, "Children");
    if (!children.is_object()) continue;
    for (const auto& [name, node] : children.get_ref<const json::object_t&>()) {
      std::string key = fmt::format("{}/{}", path, name);
      if (Field(node, "Children").is_object()) {
        directories.emplace_back(std::move(key), &node);
        continue;
      }
      // A key without a TTL has a time in the year 1.
      absl::Time expires = absl::InfinitePast();
      absl::ParseTime(absl::RFC3339_full, Text(Field(node, "ExpireTime")), &expires, nullptr);
      keys->Set(key, Text(Field(node, "Value")),
                expires > absl::UnixEpoch() ? absl::ToUnixNanos(expires) : 0);
    }
  }
}

void ApplyAttributes(const etcdfilespb::Request::MemberAttributes& given, EtcdMembers* cluster) {
  const auto member = cluster->members.find(given.member_id());
  if (member == cluster->members.end()) return;
  // The member announces both again when it starts.
  const auto is_text = [](const std::string& bytes) {
    return google::protobuf::internal::IsStructurallyValidUTF8(bytes);
  };
  if (is_text(given.values().name())) member->second.set_name(given.values().name());
  if (std::ranges::all_of(given.values().client_urls(), is_text)) {
    *member->second.mutable_client_urls() = given.values().client_urls();
  }
}

}  // namespace

absl::StatusOr<EtcdMembers> ParseEtcdSnapshotFile(const std::string& file) {
  etcdfilespb::SnapshotFile framed;
  etcdfilespb::Snapshot snapshot;
  if (!framed.ParseFromString(file) || wal::Crc32c(framed.snapshot()) != framed.crc() ||
      !snapshot.ParseFromString(framed.snapshot())) {
    return absl::DataLossError("its checksum is wrong");
  }
  // The v2 store is a tree: /0 is etcd's own part, and /1 has the keys of clients.
  const json store = ParseJson(snapshot.v2_store_json());
  const json& root = Field(store, "Root");
  const json& members = Field(Child(Child(root, "0"), "members"), "Children");
  if (!members.is_object()) return absl::DataLossError("it lists no members");
  EtcdMembers cluster;
  for (const auto& [name, node] : members.get_ref<const json::object_t&>()) {
    const std::uint64_t id = HexId(name);
    const json raft_attributes = ValueOf(Child(node, "raftAttributes"));
    if (id == 0 || !raft_attributes.is_object()) {
      return absl::DataLossError("it has a malformed member");
    }
    stelepb::MemberRecord& member = cluster.members[id];
    member.set_id(id);
    TakeRaftAttributes(raft_attributes, &member);
    TakeAttributes(ValueOf(Child(node, "attributes")), &member);
  }
  const json& removed = Field(Child(Child(root, "0"), "removed_members"), "Children");
  if (removed.is_object()) {
    for (const auto& [name, node] : removed.get_ref<const json::object_t&>()) {
      cluster.removed.insert(HexId(name));
    }
  }
  TakeV2Keys(Child(root, "1"), &cluster.v2_keys);
  return cluster;
}

absl::StatusOr<EtcdMembers> ReadMembersOfDatabase(const BoltFile& file) {
  EtcdMembers cluster;
  const auto add = [&cluster](std::string_view key, std::string_view value) {
    const std::uint64_t id = HexId(key);
    const json attributes = ParseJson(std::string(value));
    if (id == 0 || !attributes.is_object()) {
      return absl::DataLossError("the etcd data is corrupt: a member");
    }
    stelepb::MemberRecord& member = cluster.members[id];
    member.set_id(id);
    TakeRaftAttributes(attributes, &member);
    TakeAttributes(attributes, &member);
    return absl::OkStatus();
  };
  const auto add_removed = [&cluster](std::string_view key, std::string_view /*value*/) {
    const std::uint64_t id = HexId(key);
    if (id == 0) return absl::DataLossError("the etcd data is corrupt: a removed member");
    cluster.removed.insert(id);
    return absl::OkStatus();
  };
  STELE_TRY(file.ForEach("members", add));
  STELE_TRY(file.ForEach("members_removed", add_removed));
  if (cluster.members.empty()) return absl::DataLossError("the etcd data is corrupt: no members");
  return cluster;
}

absl::Status ApplyToEtcdMembers(const etcdfilespb::Entry& entry, EtcdMembers* cluster) {
  STELE_TRY_ASSIGN(const EtcdEntryData parsed, ParseEtcdEntry(entry));
  const EtcdEntryData& data = parsed;
  if (data.conf_change) return ChangeMembers(entry, *data.conf_change, cluster);
  if (data.v2) ApplyV2(*data.v2, cluster);
  if (data.request && data.request->has_member_attributes()) {
    ApplyAttributes(data.request->member_attributes(), cluster);
  }
  return absl::OkStatus();
}

}  // namespace stele::storage
