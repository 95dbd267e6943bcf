#include "src/storage/member/founding.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/escaping.h"
#include "fmt/format.h"
#include "google/protobuf/stubs/common.h"
#include "src/base/url.h"
#include "src/storage/member/member_ids.h"

namespace stele::server {
namespace {

constexpr char kFlag[] = "--initial-cluster";

absl::Status Invalid(const std::string& message) { return absl::FailedPreconditionError(message); }

}  // namespace

absl::StatusOr<std::vector<InitialMember>> ParseInitialCluster(std::string_view text) {
  // Names and URLs go into the log and to clients as protobuf's texts, which are UTF-8.
  if (!google::protobuf::internal::IsStructurallyValidUTF8(std::string(text))) {
    return Invalid(
        fmt::format("{}: '{}' is not UTF-8", kFlag, absl::CHexEscape(std::string(text))));
  }
  std::map<std::string, std::vector<std::string>> members;
  std::vector<InitialMember> result;
  std::set<std::string> urls;
  for (const std::string& part : SplitList(text)) {
    const std::size_t equals = part.find('=');
    if (equals == std::string::npos) {
      return Invalid(fmt::format("{}: '{}' is not of the form name=peerURL", kFlag, part));
    }
    const std::string url = part.substr(equals + 1);
    if (absl::StatusOr<Url> parsed = ParseUrl(url); !parsed.ok()) {
      return Invalid(fmt::format("{}: {}", kFlag, std::string(parsed.status().message())));
    }
    if (!urls.insert(url).second) {
      return Invalid(fmt::format("{}: the URL {} is given twice", kFlag, url));
    }
    // `member add` prints so the members that were added and have not told their name yet.
    if (equals == 0) {
      result.push_back({"", {url}});
    } else {
      members[part.substr(0, equals)].push_back(url);
    }
  }
  for (auto& [name, peer_urls] : members) {
    std::sort(peer_urls.begin(), peer_urls.end());
    result.push_back({name, peer_urls});
  }
  return result;
}

absl::Status CheckIsFounder(const std::vector<InitialMember>& members, const std::string& name,
                            const std::vector<std::string>& advertised_peer_urls) {
  const auto self = std::find_if(members.begin(), members.end(),
                                 [&name](const InitialMember& each) { return each.name == name; });
  if (self == members.end()) {
    std::vector<std::string> known;
    for (const InitialMember& member : members) {
      for (const std::string& url : member.peer_urls) known.push_back(member.name + "=" + url);
    }
    return Invalid(fmt::format("{}: this member's name '{}' is not among '{}'", kFlag, name,
                               fmt::join(known, ",")));
  }
  std::vector<std::string> advertised = advertised_peer_urls;
  std::sort(advertised.begin(), advertised.end());
  if (advertised != self->peer_urls) {
    return Invalid(fmt::format(
        "--initial-advertise-peer-urls: {} differs from what --initial-cluster says of '{}': {}",
        fmt::join(advertised, ","), name, fmt::join(self->peer_urls, ",")));
  }
  return absl::OkStatus();
}

BootstrapPlan PlanFounding(const std::vector<InitialMember>& members, const std::string& self,
                           const std::string& token, const std::string& salt) {
  BootstrapPlan plan;
  std::vector<std::uint64_t> ids;
  for (const InitialMember& member : members) {
    stelepb::MemberRecord record;
    record.set_id(MemberIdOf(member.peer_urls, token + salt));
    record.set_name(member.name);
    for (const std::string& url : member.peer_urls) record.add_peer_urls(url);
    ids.push_back(record.id());
    plan.conf_state.voters.push_back({record.id()});
    if (member.name == self) plan.identity.self = {record.id()};
    plan.members.push_back(std::move(record));
  }
  plan.identity.cluster_id = ClusterIdOf(ids);
  std::sort(plan.conf_state.voters.begin(), plan.conf_state.voters.end());
  std::sort(plan.members.begin(), plan.members.end(),
            [](const auto& a, const auto& b) { return a.id() < b.id(); });
  return plan;
}

}  // namespace stele::server
