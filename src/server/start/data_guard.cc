#include "src/server/start/data_guard.h"

#include <algorithm>
#include <set>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/address.h"
#include "src/base/status_macros.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/moved_member.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/runtime/logging.h"
#include "src/server/start/obstacle.h"

namespace stele::server {
namespace {

bool IsPod(const stelepb::MemberRecord& member) {
  return std::ranges::all_of(member.peer_urls(),
                             [](const auto& url) { return pki::PodOrdinalOf(url).has_value(); });
}

// Why the data of a member that has moved is not for these flags; empty if it is.
std::string Misplacement(const Options& options, const BootState& boot,
                         const stelepb::MemberRecord& own) {
  const std::vector<std::string>& urls = options.initial_advertise_peer_urls;
  // Pod 0 may take over from any single member. Other pods find each other by their ordinals.
  const bool is_alone = boot.members().size() == 1;
  bool is_of_other = options.replicas > 0 && IsPod(own) && CurrentUrls(options, own) != urls &&
                     !(is_alone && OwnOrdinal(options) == 0U);
  for (const stelepb::MemberRecord& member : boot.members()) {
    if (HasPeerUrls(member, urls) && !boot.origin().is_confirmed) {
      return fmt::format(
          "was restored for another member than '{}', whose peer URL is {}: restore it with this "
          "one's --name and --initial-advertise-peer-urls",
          member.name(), fmt::join(urls, ","));
    }
    if (options.replicas > 0 && IsPod(own) && !IsPod(member)) {
      return fmt::format(
          "comes from another StatefulSet, whose cluster also has member {:x}, which is no pod",
          member.id());
    }
    is_of_other |=
        own.name() != options.name && (member.name() == options.name || HasPeerUrls(member, urls));
  }
  if (!is_of_other) return "";
  return fmt::format(
      "holds the data of member {:x} '{}', but the flags are those of another member", own.id(),
      own.name());
}

}  // namespace

bool DataGuard::Forces() const {
  if (!options_.force_new_cluster) return false;
  const bool has_data = !LacksMemberData(context_.files, options_.data_dir);
  const PeerAnswer others = options_.replicas > 0
                                ? FindLeader(OtherInitialUrls(options_), context_.network).answer
                                : PeerAnswer::kSilent;
  if (MayForce(context_.discovery, has_data, others)) return true;
  spdlog::warn("no new cluster is forced, because {}; remove the flag",
               has_data ? "the other pods have a leader" : "this member has no data");
  return false;
}

absl::Status DataGuard::CheckOwnData() const {
  const AskingMember self = Self(Quorum::kNone);
  const auto recall = [this](PeerAnswer answer) {
    return RefusalRecord(context_.files, context_.data_dir->member(), answer, storage_.identity())
        .Read();
  };
  PeerReport recorded = recall(PeerAnswer::kSuccessor);
  if (self.is_restored_alone) recorded.Add(recall(PeerAnswer::kTwin));
  DataFacts facts = {.discovery = context_.discovery,
                     .fit = DataFit::kOwn,
                     .quorum = Quorum::kNone,
                     .recorded = PeerAnswer::kEmpty,
                     .others = PeerAnswer::kSilent};
  const BootState::Members members = context_.boot->members();
  if (const stelepb::MemberRecord* const own =
          EntryIfMoved(options_, members, storage_.identity().self)) {
    if (const std::string cause = Misplacement(options_, *context_.boot, *own); !cause.empty()) {
      facts.fit = DataFit::kOfOtherMember;
      return Judge(facts, {.details = cause});
    }
    // A single member does not talk to its former cluster, so a copy of it is harmless.
    if (members.size() > 1) {
      const PeerReport former = AskPeers(self, PeerUrlsOf(*own), context_.network);
      if (former.answer == PeerAnswer::kOriginal) {
        facts.others = former.answer;
        return Judge(facts, former);
      }
      recorded.Add(recall(PeerAnswer::kOriginal));
    }
  }
  facts.recorded = recorded.answer;
  return Judge(facts, recorded);
}

absl::Status DataGuard::CheckOthers(Quorum quorum) const {
  if (quorum == Quorum::kLeader && options_.replicas == 0) return absl::OkStatus();
  std::set<std::string> urls;
  for (const std::string& url : UrlsOfOthers(context_.boot->members(), storage_.identity().self)) {
    urls.insert(CurrentUrl(options_, url));
  }
  if (options_.replicas > 0 || Self(quorum).is_restored_alone) {
    for (const std::string& url : OtherInitialUrls(options_)) urls.insert(url);
  }
  return CheckHosts({urls.begin(), urls.end()}, quorum);
}

absl::Status DataGuard::CheckHosts(const std::vector<std::string>& urls, Quorum quorum) const {
  const AskingMember self = Self(quorum);
  for (const std::string& url : urls) {
    const PeerReport report = AskPeers(self, {url}, context_.network);
    // If two members have exchanged their addresses, this one finds itself as the original.
    if (report.answer < PeerAnswer::kOtherCluster || report.answer == PeerAnswer::kOriginal) {
      continue;
    }
    STELE_TRY(Judge({.discovery = context_.discovery,
                     .fit = DataFit::kOwn,
                     .quorum = quorum,
                     .recorded = PeerAnswer::kEmpty,
                     .others = report.answer},
                    report));
    if (quorum != Quorum::kNone) continue;
    const stelepb::MemberList& other = report.cluster;
    spdlog::warn(
        "{}: the member at {} belongs to another cluster, {:x}, at revision {}, and this member is "
        "at revision {}. {}",
        kClusterIdMismatch, url, other.cluster_id(),
        other.has_history() ? fmt::to_string(other.history().revision()) : "unknown",
        self.own.history().revision(), storage_.advice().KeepOrJoin());
  }
  return absl::OkStatus();
}

AskingMember DataGuard::Self(Quorum quorum) const {
  AskingMember self = {
      options_,
      {},
      quorum == Quorum::kLeader,
      options_.initial_cluster_given && context_.boot->origin().IsNewlyRestoredAlone()};
  self.own.set_cluster_id(storage_.identity().cluster_id);
  self.own.set_member_id(storage_.identity().self.value);
  self.own.set_id_salt(context_.boot->record().id_salt());
  *self.own.mutable_history() = storage_.View()->history();
  for (const stelepb::MemberRecord& each : storage_.View()->Members()) {
    *self.own.add_members() = each;
  }
  return self;
}

absl::Status DataGuard::Judge(const DataFacts& facts, const PeerReport& evidence) const {
  const StartPlan plan = PlanResume(facts);
  if (plan.step == StartStep::kResume) return absl::OkStatus();
  const Advice advice = storage_.advice();
  const RefusalRecord record(context_.files, advice.member_dir, evidence.answer,
                             storage_.identity());
  if (facts.others == evidence.answer) record.Write(evidence);
  return absl::FailedPreconditionError(
      Explain(plan.obstacle, evidence.details, options_, advice, record.path()));
}

}  // namespace stele::server
