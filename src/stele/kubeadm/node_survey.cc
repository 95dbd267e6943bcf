#include "src/stele/kubeadm/node_survey.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "src/base/keeper_mark.h"
#include "src/base/status/follow_findings.h"
#include "src/base/status_macros.h"
#include "src/base/url.h"
#include "src/client/blocking_connection.h"
#include "src/stele/kubeadm/kubectl.h"
#include "src/stele/kubeadm/pod_changes.h"
#include "src/stele/offline/running_etcd.h"
#include "src/stele/status/commands.h"

namespace stele::kubeadm {
namespace {

cli::GlobalFlags FlagsFor(const NodeFiles& files, const std::string& urls) {
  cli::GlobalFlags flags;
  flags.endpoints = server::SplitList(urls);
  flags.cacert = files.tls.ca_file;
  flags.cert = files.tls.certificate_file;
  flags.key = files.tls.key_file;
  return flags;
}

std::string ProblemOf(const status::Survey& survey) {
  if (survey.members.empty()) return "Stele does not answer: " + survey.error;
  for (const status::MemberState& member : survey.members) {
    if (member.is_learner || !member.report || member.refusal != status::Refusal::kNone) {
      return absl::StrCat("Stele's member ", status::NameOf(member), " does not serve",
                          member.error.empty() ? "" : ": ", member.error);
    }
  }
  return survey.has_quorum ? "" : "Stele has no quorum";
}

Phase PhaseOf(const stelepb::FollowPlan& plan) {
  if (plan.is_finished()) return Phase::kFinished;
  // The outcome of a switch is open, also for some seconds after its command was interrupted.
  if (plan.has_request()) return Phase::kSwitching;
  return plan.phase() <= stelepb::FollowPlan::FOLLOWING ? Phase::kFollowing : Phase::kPromoted;
}

// Returns the number of members.
std::size_t SurveyStele(const NodeFiles& files, Facts& facts) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  const status::Survey survey = status::SurveyorOf(stele->session()).Run();
  facts.member_problem = ProblemOf(survey);
  if (survey.members.empty()) return 0;
  // The call is linearizable, so a member that is cut off cannot hide a promotion.
  const absl::StatusOr<client::Caller> caller = stele->Caller();
  const auto followed = caller.ok() ? client::Follow(*caller, {}) : caller.status();
  if (!followed.ok()) {
    if (facts.member_problem.empty()) {
      facts.member_problem = std::string(followed.status().message());
    }
    return survey.members.size();
  }
  facts.phase = files.stage == Stage::kInPlace ? Phase::kFinished : PhaseOf(followed->plan());
  if (const auto report = status::FollowOf(survey)) {
    const std::vector<status::Finding> findings = status::FollowFindings(*report);
    if (!findings.empty()) facts.copy_problem = findings[0].text;
  }
  const auto listed = caller->client->MemberList(/*linearizable=*/true, caller->options);
  if (!listed.ok()) facts.member_problem = std::string(listed.status().message());
  const auto port_of = [](const std::string& url) {
    return server::ParseUrl(url).value_or(server::Url()).port;
  };
  const int own_port =
      port_of(server::SplitList(files.etcd.Flag("initial-advertise-peer-urls") + ",-")[0]);
  for (int i = 0; listed.ok() && i < listed->members_size(); ++i) {
    const etcdserverpb::Member& member = listed->members(i);
    if (!member.peerurls().empty() && port_of(member.peerurls(0)) >= own_port + kPortOffset) {
      facts.not_in_place.push_back(member.name());
    }
  }
  std::ranges::sort(facts.not_in_place);
  return survey.members.size();
}

bool MayBeBehind(const NodeFiles& files) {
  const std::unique_ptr<Store> etcd = Store::OfEtcd(files);
  const absl::StatusOr<client::Caller> caller = etcd->Caller();
  if (!caller.ok()) return true;
  const auto leases = caller->client->LeaseList(caller->options);
  const auto alarms = caller->client->Alarm({}, caller->options);
  return !leases.ok() || !alarms.ok() ||
         std::ranges::contains(alarms->alarms(), etcdserverpb::CORRUPT,
                               &etcdserverpb::AlarmMember::alarm) ||
         std::ranges::any_of(leases->leases(), IsKeeperMark, &etcdserverpb::LeaseStatus::id);
}

void SurveyOtherApiServers(const NodeFiles& files, std::size_t members, Facts& facts) {
  const absl::StatusOr<std::vector<ApiServer>> servers = ListApiServers();
  if (!servers.ok()) {
    facts.api_problem = std::string(servers.status().message());
    return;
  }
  if (servers->size() < members) {
    facts.api_problem = "Kubernetes lists fewer API servers than members";
  }
  for (const ApiServer& server : *servers) {
    if (server.address == files.api.Annotation(kApiAddressNote)) continue;
    const bool is_on_side = files.side && server.servers == SideServers(*files.side);
    (is_on_side ? facts.api_on_side : facts.api_on_etcd).push_back(server.node);
    if (!IsApiServerReady(server.address)) {
      facts.api_problem = "the API server of " + server.node + " is not ready";
    }
  }
}

}  // namespace

Store::Store(const NodeFiles& files, const std::string& urls)
    : flags_(FlagsFor(files, urls)), session_(flags_) {}

std::unique_ptr<Store> Store::OfStele(const NodeFiles& files) {
  const bool is_beside = files.side && files.stage < Stage::kSwapping;
  return std::make_unique<Store>(
      files, is_beside ? SideServers(*files.side) : files.etcd.Flag("advertise-client-urls"));
}

std::unique_ptr<Store> Store::OfEtcd(const NodeFiles& files) {
  return std::make_unique<Store>(files, files.etcd.Flag("advertise-client-urls"));
}

absl::StatusOr<client::Caller> Store::Caller() {
  STELE_TRY_ASSIGN(client::Client* const client, session_.client());
  return client::Caller{client, session_.call_options()};
}

std::string SideServers(const Manifest& side) {
  return WithPortsMoved(side.Flag("follow"), kPortOffset);
}

bool Listens(const std::string& urls) {
  const auto endpoints = client::ParseEndpoints(urls);
  return endpoints.ok() &&
         client::BlockingConnection::Open(endpoints->front(), nullptr, absl::Seconds(2)).ok();
}

bool RunsApiServerWithout(const std::string& servers) {
  return std::ranges::any_of(cli::ArgumentsOfProcesses("kube-apiserver"), [&](const auto& words) {
    return FlagAmong(words, "etcd-servers") != servers;
  });
}

bool IsApiServerCurrent(const Manifest& api, const std::string& servers) {
  const std::string address = api.Annotation(kApiAddressNote);
  if (RunsApiServerWithout(servers) || !IsApiServerReady(address)) return false;
  return std::ranges::any_of(
      ListApiServers().value_or(std::vector<ApiServer>()),
      [&](const ApiServer& each) { return each.address == address && each.servers == servers; });
}

std::string MemberProblem(const NodeFiles& files) {
  return ProblemOf(status::SurveyorOf(Store::OfStele(files)->session()).Run());
}

Facts SurveyNode(const NodeFiles& files, const std::string& image, bool goes_back) {
  Facts facts = {.stage = files.stage};
  if (files.stage <= Stage::kLeaving || files.stage == Stage::kSwapping) return facts;
  const std::string servers = files.api.Flag("etcd-servers");
  if (servers != FormerServers(files.api)) {
    facts.api_target = files.side && servers == SideServers(*files.side) ? ApiTarget::kSide
                                                                         : ApiTarget::kOwnMember;
  }
  facts.api_is_current = IsApiServerCurrent(files.api, servers);
  facts.api_is_ready =
      facts.api_is_current || IsApiServerReady(files.api.Annotation(kApiAddressNote));
  std::size_t members = 0;
  if (files.side) {
    facts.has_new_image = !image.empty() && image != files.side->image();
    facts.member_listens = Listens(files.side->Flag("initial-advertise-peer-urls"));
    for (const std::string& peer : server::SplitList(files.side->Flag("initial-cluster"))) {
      const std::size_t equals = peer.find('=');
      if (!Listens(peer.substr(equals + 1))) facts.without_stele.push_back(peer.substr(0, equals));
    }
    members = server::SplitList(files.side->Flag("follow")).size();
  }
  members = std::max(members, SurveyStele(files, facts));
  if (goes_back && facts.phase == Phase::kSilent) facts.etcd_may_be_behind = MayBeBehind(files);
  SurveyOtherApiServers(files, members, facts);
  return facts;
}

}  // namespace stele::kubeadm
