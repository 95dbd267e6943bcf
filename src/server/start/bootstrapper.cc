#include "src/server/start/bootstrapper.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

constexpr absl::Duration kAddTimeout = absl::Seconds(2);
constexpr absl::Duration kListedJoinTimeout = absl::Seconds(10);
constexpr absl::Duration kSearchInterval = absl::Milliseconds(200);
constexpr absl::Duration kFirstSearchReport = absl::Seconds(2);
constexpr absl::Duration kSearchReportInterval = absl::Seconds(30);

// Returns the member with this host's peer URLs, or null. The peer URLs identify the member, so a
// repeated start adds no second one.
const stelepb::MemberRecord* EntryAtOwnUrls(const Options& options, const auto& members) {
  const auto own = std::ranges::find_if(members, [&](const stelepb::MemberRecord& member) {
    return std::ranges::is_permutation(CurrentUrls(options, member),
                                       options.initial_advertise_peer_urls);
  });
  return own == members.end() ? nullptr : &*own;
}

std::string LacksDataOf(const stelepb::MemberRecord& member) {
  return fmt::format("has no data of member {:x}, which has these peer URLs", member.id());
}

// With --initial-cluster-state existing, only a cluster that fits the list counts.
PeerReport AskListedMember(const Options& options, const std::string& url, PeerNetwork* network) {
  const auto cluster = FetchMembers({url}, network, kListedJoinTimeout);
  if (!cluster.ok()) return {PeerAnswer::kSilent, std::string(cluster.status().message())};
  const absl::StatusOr<JoinPlan> plan = MatchMembers(options, *cluster);
  if (!plan.ok()) return {PeerAnswer::kOtherCluster, std::string(plan.status().message())};
  return {plan->has_run_as_voter ? PeerAnswer::kKnowsSelf : PeerAnswer::kLeader, "", url, *cluster};
}

}  // namespace

absl::StatusOr<BootstrapPlan> Bootstrapper::Begin(const std::function<bool()>& give_up) {
  STELE_TRY(CheckIsNamed(options_));
  if (context_.discovery == Discovery::kEnrolled && OtherInitialUrls(options_).empty()) {
    return absl::FailedPreconditionError(fmt::format(
        "data directory {0}: has the cluster's CAs but no data, and no other member is known. "
        "Restore a backup into another directory, and copy {0}/pki into it. To start an empty "
        "cluster instead, move {0} away",
        options_.data_dir));
  }
  Method list_members;
  list_members.path = "/stelepb.Peer/ListMembers";
  list_members.on_request = [](const std::shared_ptr<Call>& call, std::string_view /*request*/) {
    call->Finish(absl::UnavailableError(kMemberIsEmpty));
  };
  MethodRows methods;
  methods.Add(std::move(list_members));
  absl::StatusOr<std::shared_ptr<void>> port;
  return Repeat(give_up, [&] {
    if (!port.ok()) port = context_.open_peer_port(&methods);
    return Prefix("--listen-peer-urls: ", port.status());
  });
}

absl::Status Bootstrapper::AwaitRefusalLifted(const std::function<bool()>& give_up) {
  if (Record().Read().answer == PeerAnswer::kEmpty) return absl::OkStatus();
  return Repeat(give_up, absl::OkStatus).status();
}

RefusalRecord Bootstrapper::Record() const {
  return {context_.files, context_.data_dir->member(), PeerAnswer::kOtherCluster,
          PlanBootstrap(options_).identity};
}

absl::StatusOr<BootstrapPlan> Bootstrapper::Repeat(
    const std::function<bool()>& give_up, const std::function<absl::Status()>& before_pause) {
  Host& host = *context_.host;
  for (absl::Duration report_at = host.Now() + kFirstSearchReport;; host.Sleep(kSearchInterval)) {
    absl::StatusOr<BootstrapPlan> plan = Attempt(give_up);
    if (!absl::IsUnavailable(plan.status())) return plan;
    if (give_up()) return absl::CancelledError("asked to stop");
    STELE_TRY(before_pause());
    if (host.Now() < report_at) continue;
    report_at = host.Now() + kSearchReportInterval;
    spdlog::warn("{}", std::string(plan.status().message()));
  }
}

PeerReport Bootstrapper::Ask(const std::string& url) const {
  if (context_.discovery == Discovery::kNewList) {
    AskingMember self = {options_, {}};
    self.own.set_cluster_id(PlanBootstrap(options_).identity.cluster_id);
    return AskPeers(self, {url}, context_.network);
  }
  if (context_.discovery == Discovery::kExistingList) {
    return AskListedMember(options_, url, context_.network);
  }
  PeerReport report = FindLeader({url}, context_.network);
  const stelepb::MemberRecord* const own = EntryAtOwnUrls(options_, report.cluster.members());
  if (own != nullptr && HasRunAsVoter(*own)) report.answer = PeerAnswer::kKnowsSelf;
  return report;
}

absl::StatusOr<BootstrapPlan> Bootstrapper::Attempt(const std::function<bool()>& give_up) {
  PeerReport report;
  for (const std::string& url : OtherInitialUrls(options_)) {
    if (give_up()) return absl::CancelledError("asked to stop");
    if (report.answer < PeerAnswer::kLeader) report.Add(Ask(url));
  }
  const RefusalRecord record = Record();
  const PeerReport recorded = record.Read();
  const StartPlan plan = PlanBootstrapOrJoin({.discovery = context_.discovery,
                                              .is_first_pod = OwnOrdinal(options_) == 0U,
                                              .has_etcd_name = options_.has_etcd_name,
                                              .recorded = recorded.answer,
                                              .others = report.answer});
  if (plan.step == StartStep::kJoin) return Join(report);
  if (plan.step == StartStep::kRepair) {
    context_.boot->set_cluster_id(report.cluster.cluster_id());
    return FindLostSelf({report.cluster.members().begin(), report.cluster.members().end()});
  }
  if (plan.step == StartStep::kFound) {
    if (recorded.answer != PeerAnswer::kEmpty) context_.files->Remove(record.path()).IgnoreError();
    if (context_.discovery != Discovery::kPods) return PlanBootstrap(options_);
    spdlog::info("none of the {} pods has data: starting a new cluster", options_.replicas);
    // The random token keeps the volumes of an earlier cluster with these URLs out of this one.
    return PlanFounding({options_.initial_members.front()}, options_.name,
                        fmt::format("{:x}", context_.host->RandomId()), "");
  }
  if (plan.obstacle == StartObstacle::kOtherCluster) {
    if (report.details != recorded.details) record.Write(report);
    report.Add(recorded);
  } else if (plan.obstacle == StartObstacle::kNotAdded && report.answer <= PeerAnswer::kSilent) {
    report.details = "--initial-cluster: cannot fetch cluster info from peer urls: " +
                     (report.details.empty() ? "no other member is named" : report.details);
  }
  const std::string text = Explain(plan.obstacle, report.details, options_, {}, record.path());
  return plan.step == StartStep::kWait ? absl::UnavailableError(text)
                                       : absl::FailedPreconditionError(text);
}

absl::StatusOr<BootstrapPlan> Bootstrapper::Join(const PeerReport& report) {
  stelepb::MemberList cluster = report.cluster;
  if (EntryAtOwnUrls(options_, cluster.members()) == nullptr) {
    stelepb::Command change;
    stelepb::MemberRecord* const self = change.mutable_member_add()->mutable_member();
    self->set_id(context_.host->RandomId());
    for (const std::string& url : options_.initial_advertise_peer_urls) self->add_peer_urls(url);
    self->set_is_learner(true);
    self->set_voter_when_ready(true);
    // Only the leader takes the request.
    std::vector<std::string> urls =
        UrlsOfOthers({cluster.members().begin(), cluster.members().end()}, raft::kNoNode);
    std::erase(urls, report.url);
    urls.insert(urls.begin(), report.url);
    PeerReport refusals;
    const auto adds = [&](const std::string& url) {
      const absl::Status status =
          AskMemberChange(url, context_.network, cluster.cluster_id(), change, kAddTimeout);
      if (!status.ok()) refusals.AddFailure(Prefix(url + ": ", status));
      return status.ok();
    };
    if (std::ranges::none_of(urls, adds)) {
      return absl::UnavailableError(Explain(StartObstacle::kNoLeader, refusals.details, options_));
    }
    *cluster.add_members() = *self;
  }
  spdlog::info("joining cluster {:x} through {}", cluster.cluster_id(), report.url);
  const stelepb::MemberRecord& own = *EntryAtOwnUrls(options_, cluster.members());
  STELE_TRY_ASSIGN(JoinPlan join, PlanJoinOf(cluster, {own.id()}));
  // Its promotion may be under way. The record keeps it out of Raft until the leader has decided.
  if (!own.name().empty()) context_.boot->set_outdated(LacksDataOf(own));
  context_.boot->set_members(join.members);
  context_.boot->set_id_salt(join.id_salt);
  return BootstrapPlan{join.identity, std::move(join.conf_state), std::move(join.founders)};
}

bool Bootstrapper::IsFounder(const PeerIdentity& identity) const {
  const PeerIdentity listed = PlanBootstrap(options_).identity;
  return context_.discovery == Discovery::kNewList && listed.cluster_id == identity.cluster_id &&
         listed.self == identity.self;
}

absl::Status Bootstrapper::CheckIsFirstStart() {
  return Attempt([] { return false; }).status();
}

absl::Status Bootstrapper::FindLostSelf(const std::vector<stelepb::MemberRecord>& members) {
  const stelepb::MemberRecord* const own = EntryAtOwnUrls(options_, members);
  if (own == nullptr) return absl::OkStatus();
  context_.boot->Assume({own->id()}, members);
  return absl::DataLossError(
      fmt::format("data directory {}: {}", options_.data_dir, LacksDataOf(*own)));
}

}  // namespace stele::server
