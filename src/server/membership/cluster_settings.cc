#include "src/server/membership/cluster_settings.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "fmt/format.h"
#include "google/protobuf/util/json_util.h"
#include "src/base/pki/address.h"
#include "src/base/pki/setting_names.h"
#include "src/server/api/member_rules.h"
#include "src/storage/member/identity.h"

namespace stele::server {
namespace {

std::uint64_t MemberIdInName(const std::string& name) {
  std::uint64_t id = 0;
  std::from_chars(name.data() + name.rfind('/') + 1, name.data() + name.size(), id, 16);
  return id;
}

}  // namespace

ClusterSettings ClusterSettings::Read(const storage::ReadView& view) {
  ClusterSettings settings;
  for (const stelepb::Setting& setting : view.Settings("cluster/")) {
    const std::string& name = setting.name();
    if (name == pki::kPolicySetting) {
      if (!settings.policy.ParseFromString(setting.value())) settings.policy.Clear();
    } else if (name.starts_with(pki::kPlacementsPrefix)) {
      stelepb::MemberPlacement& placement = settings.placements[MemberIdInName(name)];
      if (!placement.ParseFromString(setting.value())) placement.Clear();
    } else if (name.starts_with(pki::kReplacedPrefix)) {
      settings.replaced[MemberIdInName(name)] = setting.version();
    }
  }
  return settings;
}

const stelepb::MemberPlacement& ClusterSettings::PlacementOf(std::uint64_t member_id) const {
  const auto found = placements.find(member_id);
  return found == placements.end() ? stelepb::MemberPlacement::default_instance() : found->second;
}

absl::Status ApplyPolicy(const ClusterSettings& settings,
                         const std::vector<stelepb::MemberRecord>& members,
                         stelepb::Command* change) {
  if (change->has_member_replace()) {
    const std::uint64_t old_id = change->member_replace().old_member_id();
    if (HasMember(members, {old_id}) || !settings.replaced.contains(old_id)) {
      return absl::OkStatus();
    }
    stelepb::MemberRecord successor = change->member_replace().new_member();
    *change->mutable_member_add()->mutable_member() = std::move(successor);
  }
  if (!change->has_member_add()) return absl::OkStatus();
  const stelepb::ClusterPolicy& policy = settings.policy;
  stelepb::MemberRecord* const member = change->mutable_member_add()->mutable_member();
  for (const std::string& url : member->peer_urls()) {
    if (policy.replicas() > 0 && pki::PodOrdinalOf(url).value_or(0) >= policy.replicas()) {
      return absl::FailedPreconditionError(
          fmt::format("stele: the cluster's size is {}, which leaves this pod out; raise the "
                      "chart's replicaCount, or run `stele cluster resize`",
                      policy.replicas()));
    }
  }
  if (policy.voters() > 0 &&
      std::cmp_greater_equal(std::ranges::count_if(members, CountsAsVoter), policy.voters())) {
    member->clear_voter_when_ready();
  }
  return absl::OkStatus();
}

std::set<std::string> RebootingMembers(const storage::ReadView& view) {
  etcdserverpb::RangeRequest request;
  request.set_key("/stele/fleet/reboot/lock");  // src/fleet/reboot/lock_state.h
  etcdserverpb::RangeResponse response;
  stelepb::RebootLockHolders lock;
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  if (!view.Range(request, &response).ok() || response.kvs().empty() ||
      !google::protobuf::util::JsonStringToMessage(response.kvs(0).value(), &lock, options).ok()) {
    return {};
  }
  std::set<std::string> names;
  for (const auto& group : lock.groups()) {
    for (const auto& holder : group.holders()) {
      names.insert(holder.members().begin(), holder.members().end());
    }
  }
  return names;
}

}  // namespace stele::server
