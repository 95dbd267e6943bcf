#include "src/stele/status/survey.h"

#include <algorithm>
#include <future>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/cluster.pb.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status/protection_findings.h"
#include "src/base/text/printable.h"
#include "src/client/retry.h"
#include "src/client/server_errors.h"
#include "src/command/session.h"

namespace stele::status {
namespace {

stelepb::ReportResponse ReportOfStatus(const etcdserverpb::StatusResponse& status) {
  stelepb::ReportResponse report;
  *report.mutable_header() = status.header();
  report.set_version("API " + status.version());
  report.set_leader(status.leader());
  report.set_is_learner(status.islearner());
  report.set_commit_index(status.raftindex());
  report.set_applied_index(status.raftappliedindex());
  report.set_store_bytes(status.dbsize());
  report.set_quota_bytes(status.dbsizequota());
  return report;
}

Refusal RefusalOf(const absl::Status& status) {
  if (client::IsOutOfServiceError(status)) return Refusal::kOutOfService;
  // A member that waits for a quorum at its start accepts connections and stays silent.
  if (absl::StrContains(status.message(), "the server sent nothing")) return Refusal::kNone;
  if (absl::StartsWith(status.message(), "TLS handshake")) return Refusal::kTls;
  // etcd reports a wrong password and a missing user as invalid arguments.
  const bool is_login = absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status) ||
                        client::IsLoginInvalid(status);
  return is_login ? Refusal::kLogin : Refusal::kNone;
}

std::vector<std::string> RefusingQuotas(const client::Caller& caller) {
  const absl::StatusOr<stelepb::QuotasResponse> listed = client::Quotas(caller);
  if (!listed.ok()) return {"a quota"};
  std::vector<std::string> names;
  for (const stelepb::QuotaUse& quota : listed->quotas()) {
    if (!quota.is_refusing()) continue;
    names.push_back(absl::StrCat("the quota of ", quota.is_user() ? "user " : "prefix ",
                                 text::Quoted(quota.name())));
  }
  return names;
}

MemberState AskMember(const client::Caller& caller, const std::string& endpoint) {
  MemberState member;
  member.endpoint = endpoint;
  absl::StatusOr<stelepb::ReportResponse> report = client::Report(caller);
  member.is_full_report = report.ok();
  // etcd refuses unknown calls on a learner with another error.
  if (absl::IsUnimplemented(report.status()) || absl::IsFailedPrecondition(report.status())) {
    const auto status = caller.client->Status(caller.options);
    report = status.ok() ? absl::StatusOr<stelepb::ReportResponse>(ReportOfStatus(*status))
                         : status.status();
  }
  if (report.ok()) {
    member.id = report->header().member_id();
    member.is_learner = report->is_learner();
    if (report->has_refusing_quota()) member.refusing_quotas = RefusingQuotas(caller);
    member.report = *std::move(report);
  } else {
    member.error = cli::ShortReason(report.status());
    member.refusal = RefusalOf(report.status());
    if (member.refusal == Refusal::kOutOfService) member.error = "out of service";
  }
  return member;
}

bool HasQuorum(const client::Caller& caller) {
  const absl::Status read =
      caller.client->Range(client::GetOf(client::KeyRange::One("health")), caller.options).status();
  if (!absl::IsPermissionDenied(read) && !absl::IsResourceExhausted(read)) return read.ok();
  // A missing permission or a full disk fails this read before the quorum is asked. Every user may
  // list the members.
  return caller.client->MemberList(/*linearizable=*/true, caller.options).ok();
}

void AddAdoption(const client::Caller& caller, Survey* survey) {
  if (!survey->has_quorum || !LacksProtection(*survey)) return;
  const auto listed = client::ListSettings(caller, pki::kAdoptionSetting);
  if (!listed.ok()) return;
  std::vector<std::string>& names = survey->unadopted.emplace();
  stelepb::Adoption adoption;
  if (listed->settings().empty() || !adoption.ParseFromString(listed->settings(0).value()) ||
      adoption.is_finished()) {
    return;
  }
  for (const MemberState& member : survey->members) {
    if (!std::ranges::contains(adoption.members(), member.id)) names.push_back(NameOf(member));
  }
}

void AddAlarms(const client::Caller& caller, const MemberState& member, Survey* survey) {
  if (member.is_full_report) {
    survey->alarms.assign(member.report->alarms().begin(), member.report->alarms().end());
  } else if (survey->has_quorum) {
    const auto listed = caller.client->Alarm(etcdserverpb::AlarmRequest(), caller.options);
    if (listed.ok()) survey->alarms.assign(listed->alarms().begin(), listed->alarms().end());
  }
}

// The voter or spare that knows a leader, is in service and has applied the most; null if none has
// answered.
const MemberState* BestInformed(const std::vector<MemberState>& members) {
  const MemberState* best = nullptr;
  const auto rank = [](const MemberState& member) {
    return std::tuple(member.report->leader() != 0, member.report->out_of_service().empty(),
                      member.report->applied_index());
  };
  for (const MemberState& member : members) {
    if (!member.report || !ServesClients(member)) continue;
    if (best == nullptr || rank(member) > rank(*best)) best = &member;
  }
  return best;
}

std::string WhyNobodyAnswers(const std::vector<MemberState>& asked) {
  std::string text;
  for (const MemberState& member : asked) {
    absl::StrAppend(&text, text.empty() ? "" : "; ", member.endpoint, ": ",
                    member.report ? "a learner does not list the members" : member.error);
  }
  return text;
}

// Whether all members that have answered name the same leader, and that is one of them.
bool AgreeOnLeader(const std::vector<MemberState>& members, std::uint64_t leader) {
  return std::ranges::all_of(members, [leader](const MemberState& member) {
    return member.report ? member.report->leader() == leader : member.id != leader;
  });
}

}  // namespace

Surveyor::Surveyor(std::vector<std::string> endpoints, Connect connect, absl::Duration timeout,
                   Fallback fallback)
    : endpoints_(std::move(endpoints)),
      connect_(std::move(connect)),
      options_{timeout},
      fallback_(std::move(fallback)) {}

client::Caller Surveyor::CallerOf(const MemberState& member) const {
  return {clients_.at(member.endpoint).get(), options_};
}

client::Caller Surveyor::BestCaller(const Survey& survey) const {
  return CallerOf(*BestInformed(survey.members));
}

std::vector<MemberState> Surveyor::AskAll(const std::vector<std::string>& endpoints) {
  std::vector<MemberState> members;
  std::vector<std::future<MemberState>> asking;
  for (const std::string& endpoint : std::set(endpoints.begin(), endpoints.end())) {
    if (!clients_.contains(endpoint)) {
      absl::StatusOr<std::unique_ptr<client::Client>> client = connect_(endpoint);
      if (!client.ok()) {
        members.emplace_back().endpoint = endpoint;
        members.back().error = std::string(client.status().message());
        continue;
      }
      clients_[endpoint] = *std::move(client);
    }
    asking.push_back(std::async(std::launch::async, AskMember,
                                client::Caller{clients_[endpoint].get(), options_}, endpoint));
  }
  for (std::future<MemberState>& member : asking) members.push_back(member.get());
  return members;
}

void Surveyor::RenewReports(std::vector<MemberState>* members) {
  std::vector<std::string> endpoints;
  for (const MemberState& member : *members) {
    if (member.report) endpoints.push_back(member.endpoint);
  }
  for (MemberState& newer : AskAll(endpoints)) {
    const auto member = std::ranges::find(*members, newer.id, &MemberState::id);
    if (newer.report && member != members->end() && member->report) {
      member->report = std::move(newer.report);
    }
  }
}

std::vector<std::string> Surveyor::Duplicates(
    const std::vector<MemberState>& asked, const etcdserverpb::MemberListResponse& listed) const {
  const auto urls_of = [](const etcdserverpb::MemberListResponse& list, std::uint64_t id) {
    const auto found = std::ranges::find(list.members(), id, &etcdserverpb::Member::id);
    return found == list.members().end() ? "" : absl::StrJoin(found->clienturls(), ",");
  };
  std::vector<std::string> endpoints;
  for (const MemberState& member : asked) {
    // One member may also answer twice, as through a load balancer.
    if (!member.report || std::ranges::count(asked, member.id, &MemberState::id) < 2) continue;
    const auto own = CallerOf(member).client->MemberList(/*linearizable=*/false, options_);
    const bool is_same_cluster =
        own.ok() && own->header().cluster_id() == listed.header().cluster_id();
    if (is_same_cluster && urls_of(*own, member.id) != urls_of(listed, member.id)) {
      endpoints.push_back(member.endpoint);
    }
  }
  return endpoints;
}

Survey Surveyor::Run() {
  Survey survey;
  std::vector<MemberState> asked = AskAll(endpoints_);
  if (fallback_ && BestInformed(asked) == nullptr) {
    for (MemberState& other : AskAll(fallback_())) asked.push_back(std::move(other));
  }
  const MemberState* informed = BestInformed(asked);
  if (informed == nullptr) {
    survey.error = WhyNobodyAnswers(asked);
    for (const MemberState& member : asked) {
      if (survey.refusal == Refusal::kNone) survey.refusal = member.refusal;
    }
    return survey;
  }
  const auto listed = CallerOf(*informed).client->MemberList(/*linearizable=*/false, options_);
  if (!listed.ok()) {
    survey.error = absl::StrCat(informed->endpoint, ": ", cli::ShortReason(listed.status()));
    survey.refusal = RefusalOf(listed.status());
    return survey;
  }
  survey.duplicates = Duplicates(asked, *listed);
  const auto answer_of = [&asked](std::uint64_t id) {
    return std::ranges::find(asked, id, &MemberState::id);
  };
  std::vector<std::string> others;
  for (const etcdserverpb::Member& member : listed->members()) {
    if (answer_of(member.id()) != asked.end()) continue;
    others.insert(others.end(), member.clienturls().begin(), member.clienturls().end());
  }
  for (MemberState& other : AskAll(others)) asked.push_back(std::move(other));

  for (const etcdserverpb::Member& member : listed->members()) {
    MemberState state;
    if (const auto answer = answer_of(member.id()); answer != asked.end()) {
      state = *answer;
    } else if (!member.clienturls().empty()) {
      state.endpoint = member.clienturls(0);
      const auto tried = std::ranges::find(asked, state.endpoint, &MemberState::endpoint);
      state.error = tried->report ? "another member answers there" : tried->error;
      state.refusal = tried->refusal;
    }
    state.id = member.id();
    state.name = member.name();
    state.is_learner = member.islearner();
    survey.members.push_back(std::move(state));
  }
  std::ranges::sort(survey.members, {}, &MemberState::name);
  informed = BestInformed(survey.members);
  if (informed == nullptr) return survey;
  survey.has_quorum = informed->report->leader() != 0 && HasQuorum(CallerOf(*informed));
  if (!survey.has_quorum && informed->report->leader() != 0 && informed->report->has_follow()) {
    survey.lacks_source = survey.has_quorum =
        CallerOf(*informed).client->MemberList(/*linearizable=*/true, options_).ok();
  }
  // The read may have waited for an election, which the reports precede.
  if (survey.has_quorum && !AgreeOnLeader(survey.members, informed->report->leader())) {
    RenewReports(&survey.members);
  }
  AddAdoption(CallerOf(*informed), &survey);
  AddAlarms(CallerOf(*informed), *informed, &survey);
  return survey;
}

}  // namespace stele::status
