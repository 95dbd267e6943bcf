#include "src/server/member/peers.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/server/flags/pod_names.h"
#include "src/server/flags/tls_options.h"
#include "src/server/peer/peer_service.h"
#include "src/server/recovery/moved_member.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/member/stored_history.h"

namespace stele::server {
namespace {

// A dialer with TLS holds the other member's certificate to the peer port's CAs, revocations and
// names. One without TLS knows nothing about who responds, and must not open a way around the port.
bool MayServeOnConnectionTo(const Options& options, const std::string& url) {
  return !HasTlsUrl(options.listen_peer_urls) || HasTlsUrl({url});
}

}  // namespace

Peers::Peers(Dependencies deps)
    : common_(*deps.common),
      options_(common_.options),
      lifecycle_(*deps.lifecycle),
      boot_(*deps.boot),
      storage_(*deps.storage),
      threads_(*deps.threads),
      replica_(*deps.replica),
      identity_(storage_.identity()) {
  history_guard_ = std::make_unique<HistoryGuard>(HistoryGuard::Dependencies{
      .self = identity_.self,
      .restored = boot_.origin().IsDerived(),
      .clock = &common_.clock,
      .history = [this] { return replica_.View()->history(); },
      .leader = [this] { return raft::NodeId{replica_.facts().leader}; },
      .last_index = [this] { return raft::Index{replica_.facts().last_index}; }});
  FollowFinalization();
  MakeTransport(deps.network);
  admission_desk_ = std::make_unique<AdmissionDesk>(AdmissionDesk::Surroundings{
      [this] { return replica_.View(); },
      [this](std::function<void(const raft::RawNode&)> question) {
        if (!lifecycle_.raft_runs()) return false;
        replica_.raft_loop().Post(NodeInput{std::move(question)});
        return true;
      },
      replica_.at_start().last, replica_.at_start().term, [this] { return boot_.is_outdated(); }});
  MakeSnapshotSender();
  MakeSnapshotReceiver(std::move(deps.foreign_snapshot));
}

void Peers::MakeTransport(PeerNetwork* network) {
  PeerTransport::Outputs outputs;
  outputs.introduction = [this] { return history_guard_->Introduction(); };
  outputs.unreachable = [this](raft::NodeId peer) {
    replica_.raft_loop().Post(UnreachableInput{peer});
  };
  outputs.returned = [this](raft::ForwardedProposal proposals) {
    replica_.raft_loop().Post(ReturnedInput{std::move(proposals)});
  };
  outputs.snapshot_wanted = [this](raft::NodeId peer) { snapshot_sender_->Send(peer); };
  outputs.term = [this] { return replica_.facts().term.load(); };
  outputs.removed = [this] { OnRemoved(); };
  outputs.methods_for = [this](const std::string& url) {
    return MayServeOnConnectionTo(options_, url) ? &peer_methods_ : nullptr;
  };
  transport_ = std::make_unique<PeerTransport>(network, identity_, MaxPeerMessageBytes(options_),
                                               std::move(outputs));
  link_monitor_ =
      std::make_unique<LinkMonitor>(&common_, &threads_.peer_loop(), &replica_, transport_.get());
  AnnounceOthers();
}

// A member that has not caught up finds the others by what it was told.
void Peers::AnnounceOthers() {
  for (PeerAddress& other : OthersByFlags(options_, boot_.members(), identity_.self)) {
    transport_->Announce(std::move(other));
  }
  if (HasMember(replica_.View()->Members(), identity_.self)) return;
  for (PeerAddress& other : OthersOf(boot_.members(), identity_.self)) {
    transport_->Announce(std::move(other));
  }
}

void Peers::MakeSnapshotSender() {
  SnapshotSender::Surroundings deps;
  deps.link = [this](raft::NodeId peer) { return transport_->Link(peer); };
  deps.sending = [this](raft::NodeId peer, raft::EntryId last) {
    replica_.raft_loop().Post(SnapshotSentInput{peer, last.index});
  };
  using Backlog = SnapshotSender::Backlog;
  deps.backlog = [this](raft::EntryId last, std::function<void(Backlog)> done) {
    replica_.raft_loop().Post(
        LogInput{[last, done = std::move(done)](const storage::LogStore& log) {
          if (last.index.Next() < log.first_index()) return done(Backlog::kReleased);
          // The rest of the bound is for what is written while the member catches up.
          const bool is_large = log.DataBytes(last.index, log.last_index()) >
                                LogRetention::Options().snapshot_hold_bytes / 4;
          done(is_large ? Backlog::kLarge : Backlog::kSmall);
        }});
  };
  deps.report = [this](raft::NodeId peer, bool installed) {
    replica_.raft_loop().Post(SnapshotReportInput{peer, installed});
  };
  deps.record = [this](raft::NodeId peer) {
    return transport_->RecordSnapshot(peer, &PeerMeter::snapshots_sent, &common_.clock);
  };
  deps.make = [this](std::string dir,
                     absl::AnyInvocable<void(absl::StatusOr<SnapshotSender::Made>)> done) {
    auto shared = std::make_shared<decltype(done)>(std::move(done));
    const absl::Duration began = common_.clock.Now();
    replica_.apply_loop().MakeSnapshot(
        std::move(dir), [this, shared, began](absl::StatusOr<ApplyLoop::StoreCopy> copy) {
          if (!copy.ok()) return (*shared)(copy.status());
          snapshot_meters_.save_seconds.ObserveFromAny(
              absl::ToDoubleSeconds(common_.clock.Now() - began));
          replica_.raft_loop().Post(
              NodeInput{[shared, last = copy->last](const raft::RawNode& raft) {
                if (!raft.IsLeader()) {
                  return (*shared)(absl::AbortedError("this member does not lead any more"));
                }
                const std::optional<raft::SnapshotMeta> meta = SnapshotMetaAt(raft, last);
                if (!meta) {
                  return (*shared)(absl::AbortedError("a newer snapshot arrived here meanwhile"));
                }
                (*shared)(SnapshotSender::Made{*meta, raft.term()});
              }});
        });
  };
  snapshot_sender_ = std::make_unique<SnapshotSender>(
      SnapshotSender::Options{storage_.data_dir().store(), options_.snapshot_bandwidth,
                              [this, is_limit = options_.Given("snapshot-bandwidth")] {
                                return !is_limit && storage_.compaction_slowdown() == 1;
                              }},
      &threads_.peer_loop(), &threads_.files(), storage_.file_system(), identity_, std::move(deps));
}

void Peers::MakeSnapshotReceiver(std::function<void()> foreign_snapshot) {
  SnapshotReceiver::Outputs outputs;
  outputs.synced = [this](absl::Duration took) {
    snapshot_meters_.sync_seconds.ObserveFromAny(absl::ToDoubleSeconds(took));
  };
  outputs.received = [this](raft::Message message) {
    // What was committed stays so. A leader that was elected again meanwhile would else have to
    // send all of it once more.
    const RaftFacts& facts = replica_.facts();
    if (message.from.value == facts.leader) {
      message.term = std::max(message.term, raft::Term{facts.term});
    }
    std::vector<raft::Message> messages;
    messages.push_back(std::move(message));
    replica_.raft_loop().Post(PeerInput{std::move(messages)});
  };
  outputs.clean_up = [this] { storage_.store()->RemoveObsolete(); };
  // The last check before the store is replaced looks at the data, not at what its sender says.
  outputs.check = [this, refuse = std::move(foreign_snapshot)](raft::NodeId sender,
                                                               const std::string& dir) {
    STELE_TRY_ASSIGN(const stelepb::History history, ReadStoredHistory(storage_.disk(), dir));
    if (!history_guard_->Check(history, {.peer = sender}).ok()) refuse();
    return absl::OkStatus();
  };
  outputs.record = [this](raft::NodeId peer) {
    return transport_->RecordSnapshot(peer, &PeerMeter::snapshots_received, &common_.clock);
  };
  snapshot_receiver_ =
      std::make_unique<SnapshotReceiver>(storage_.file_system(), storage_.data_dir().store(),
                                         identity_, &threads_.files(), std::move(outputs));
}

void Peers::MakeMembership() {
  Membership::Options options;
  options.self = identity_.self;
  options.election_timeout = absl::Milliseconds(options_.election_timeout_ms);
  options.request_timeout = absl::Seconds(5) + 2 * options.election_timeout;
  options.rules.strict = options_.strict_reconfig_check;
  options.rules.learners_max = static_cast<std::size_t>(options_.max_learners);
  Membership::Surroundings deps;
  deps.facts = &replica_.facts();
  deps.proposals = &replica_.proposals();
  deps.reader = &replica_.reads();
  deps.clock = &common_.clock;
  deps.fitness = [this] { return replica_.peer_fitness(); };
  deps.post = [this](RaftInput input) { replica_.raft_loop().Post(std::move(input)); };
  deps.is_removed = [this] { return lifecycle_.removed(); };
  deps.ask = [this](raft::NodeId leader, const stelepb::Command& change, absl::Duration timeout,
                    Membership::Surroundings::Answer answer) {
    transport_->AskChange(leader, change, timeout, std::move(answer));
  };
  membership_ = std::make_unique<Membership>(&threads_.peer_loop(), options, std::move(deps));
  OnMembersChanged();
}

void Peers::MakeMethods(StateWatch* state_watch) {
  PeerServiceOutputs outputs;
  outputs.messages = [this](std::vector<raft::Message> messages) {
    if (!lifecycle_.raft_runs()) return;  // nobody would take them, and they would grow old
    if (const std::optional<VoteFloor> floor = boot_.vote_floor()) {
      std::erase_if(messages, [&](const raft::Message& message) {
        return !floor->Lets(message, replica_.at_start().last);
      });
    }
    replica_.raft_loop().Post(PeerInput{std::move(messages)});
  };
  outputs.received = [this](raft::NodeId from, std::size_t bytes) {
    transport_->CountReceived(from, bytes);
  };
  outputs.probe = [this](raft::NodeId from, const stelepb::LinkProbe& probe) {
    link_monitor_->OnProbe(from, probe);
  };
  outputs.check_history = [this](HistoryGuard::Caller caller) {
    // A cached DNS answer can lead here from a copy of this cluster, or from its original.
    const std::vector<std::string>& urls = caller.peer_urls;
    if (!urls.empty() && CurrentUrl(options_, urls.front()) != urls.front()) {
      return absl::FailedPreconditionError(urls.front() + " is not a pod of this StatefulSet");
    }
    return history_guard_->CheckCaller(std::move(caller));
  };
  outputs.check_certificate = std::bind_front(&Peers::CheckCertificate, this);
  outputs.is_foreign = [this](std::uint64_t history_id) {
    return LiveApart(transport_->history_id(), history_id) && !PlantedIgnoringOfHistories();
  };
  outputs.announced = [this](PeerAddress peer) { transport_->Announce(std::move(peer)); };
  outputs.reverse = [this](raft::NodeId from, std::shared_ptr<Call> call) {
    return transport_->offers().Accept(from, std::move(call));
  };
  outputs.state_report = [state_watch](const stelepb::StateReport& report, StateWatch::Done done) {
    state_watch->Answer(report, std::move(done));
  };
  outputs.check_release = [this](const stelepb::AdmissionQuestion& question) {
    return admission_desk_->CheckRelease(question);
  };
  outputs.admission = [this](const stelepb::AdmissionQuestion& question, auto done) {
    admission_desk_->Answer(question, std::move(done));
  };
  outputs.will_stop = [this] { return lifecycle_.will_stop(); };
  outputs.id_salt = boot_.record().id_salt();
  outputs.change_members = [this](stelepb::Command change, MemberChanger::Done done) {
    membership_->AnswerPeer(std::move(change), std::move(done));
  };
  AddPeerMethods(identity_, std::move(outputs), &gate_, &replica_.lease_keeper(), &replica_.reads(),
                 snapshot_receiver_.get(), &peer_methods_);
}

// A new cluster is finalized by its first announcement, when its members are connected already.
void Peers::FollowFinalization() {
  const std::shared_ptr<const storage::ReadView> view = replica_.View();
  const bool is_new = options_.initial_cluster_state == "new" && view->current_revision() == 1 &&
                      std::ranges::none_of(view->Members(), &stelepb::MemberRecord::boot_epoch);
  common_.peer_certificates->set_enforced(
      is_new || storage::IsFinalizedFor(storage::ApplyRule::kSafeDefaults, *view));
}

absl::Status Peers::CheckCertificate(const PeerAddress& caller, const std::string& address) const {
  const std::vector<stelepb::MemberRecord> members = replica_.View()->Members();
  const auto member = std::ranges::find(members, caller.id.value, &stelepb::MemberRecord::id);
  const bool is_known = member != members.end();
  auto urls = is_known ? CurrentUrls(options_, *member) : std::vector<std::string>();
  // The caller's own word counts if this member is behind, or if its flags have that URL too.
  const bool may_be_behind = !is_known && !replica_.has_leader();
  for (const std::string& url : caller.urls) {
    const auto has_url = [&url](const auto& each) {
      return std::ranges::contains(each.peer_urls, url);
    };
    if (may_be_behind || std::ranges::any_of(options_.initial_members, has_url)) {
      urls.push_back(url);
    }
  }
  const bool has_name = is_known && !member->name().empty();
  return common_.peer_certificates->CheckCaller(
      address, has_name ? member->name() : fmt::format("{:x}", caller.id.value), urls);
}

void Peers::Close() {
  snapshot_sender_.reset();
  transport_->Close();
}

void Peers::OnMembersChanged() {
  const std::shared_ptr<const storage::ReadView> view = replica_.View();
  std::vector<stelepb::MemberRecord> members = view->Members();
  const std::vector<std::uint64_t> removed = view->RemovedMembers();
  std::string own_urls = absl::StrJoin(OwnPeerUrls(options_, members, identity_.self), ",");
  bool is_learner = false;
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == identity_.self.value) is_learner = member.is_learner();
  }
  replica_.set_is_learner(is_learner);
  replica_.proposals().FollowApplyRules(*view, identity_.self.value);
  transport_->set_history_id(view->history_id());
  transport_->Follow(OthersOf(members, identity_.self), removed, std::move(own_urls));
  gate_.Expel(removed);
  boot_.NoteMembers(*view, *storage_.flush_fence());
  membership_->Follow(std::move(members));
  if (absl::c_linear_search(removed, identity_.self.value)) OnRemoved();
}

void Peers::OnRemoved() {
  if (lifecycle_.raft_runs() && KnowsOnlyItself()) {
    return lifecycle_.StartOver(
        "starting over: this member bootstrapped alone, but another member is listed at its URLs");
  }
  lifecycle_.OnRemoved();
}

bool Peers::KnowsOnlyItself() const {
  const std::shared_ptr<const storage::ReadView> view = replica_.View();
  const std::vector only_itself{identity_.self};
  const DataOrigin& origin = boot_.origin();
  // A copy of etcd's files is imported again as easily as an empty disk bootstraps again. It may
  // list members that etcd had removed.
  const bool began_alone = origin.kind == DataOrigin::Kind::kImported
                               ? origin.began_alone
                               : !origin.IsDerived() && view->RemovedMembers().empty();
  return began_alone && replica_.at_start().conf.voters == only_itself &&
         replica_.at_start().conf.learners.empty() && VotersOf(view->Members()) == only_itself;
}

}  // namespace stele::server
