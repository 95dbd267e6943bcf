#include "src/server/peer/peer_transport.h"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "proto/peer.pb.h"
#include "src/server/front/loop_mailbox.h"
#include "src/server/peer/codec.h"

namespace stele::server {
namespace {

constexpr absl::Duration kAskTimeout = absl::Seconds(2);
// Until a majority has reported: the others may be slow to apply.
constexpr absl::Duration kReportTimeout = absl::Seconds(30);
constexpr std::size_t kAnnouncedMax = 64;

// Sent by the thread of the core itself, if the loop sleeps.
constexpr std::size_t kSentHereMax = 8;
constexpr std::size_t kSentHereBytesMax = std::size_t{64} << 10U;

bool IsSmall(const std::vector<raft::Message>& messages) {
  if (messages.size() > kSentHereMax) return false;
  std::size_t bytes = 0;
  for (const raft::Message& message : messages) {
    if (std::holds_alternative<raft::InstallSnapshot>(message.body)) return false;
    if (const auto* append = std::get_if<raft::AppendEntries>(&message.body)) {
      for (const raft::Entry& entry : append->entries) bytes += entry.data.size();
    } else if (const auto* forwarded = std::get_if<raft::ForwardedProposal>(&message.body)) {
      for (const raft::Payload& data : forwarded->data) bytes += data.size();
    }
  }
  return bytes <= kSentHereBytesMax;
}

}  // namespace

PeerTransport::PeerTransport(PeerNetwork* network, const PeerIdentity& identity,
                             std::size_t message_bytes_max, Outputs outputs)
    : loop_(&network->loop()),
      identity_(identity),
      outputs_(std::move(outputs)),
      offers_(loop_, message_bytes_max,
              {[this](raft::NodeId peer) {
                 if (PeerLink* link = Link(peer)) link->OnOffered();
               },
               [this](raft::NodeId peer, std::shared_ptr<PeerConnection> connection) {
                 if (PeerLink* link = Link(peer)) link->OnResponded(std::move(connection));
               }}),
      link_surroundings_{outputs_.unreachable,         outputs_.removed,      network,
                         [this] { return own_urls_; }, outputs_.introduction, &offers_,
                         outputs_.methods_for} {}

void PeerTransport::Follow(std::vector<PeerAddress> members, std::vector<std::uint64_t> removed,
                           std::string own_urls) {
  loop_->Post([this, members = std::move(members), removed = std::move(removed),
               own_urls = std::move(own_urls)] {
    if (!own_urls.empty()) own_urls_ = own_urls;
    listed_.clear();
    for (const PeerAddress& member : members) listed_[member.id] = member.urls;
    for (const std::uint64_t id : removed) announced_.erase({id});
    std::set<raft::NodeId> touched;
    for (const auto& [id, link] : links_) touched.insert(id);
    for (const auto& [id, urls] : listed_) touched.insert(id);
    for (const raft::NodeId id : touched) UpdateLink(id);
  });
}

void PeerTransport::Announce(PeerAddress address) {
  loop_->Post([this, address = std::move(address)] {
    const bool is_new = !announced_.contains(address.id);
    if (address.id == identity_.self || (is_new && announced_.size() >= kAnnouncedMax)) return;
    announced_[address.id] = address.urls;
    UpdateLink(address.id);
  });
}

std::vector<PeerAddress> PeerTransport::Strangers() const {
  std::vector<PeerAddress> strangers;
  for (const auto& [id, urls] : announced_) {
    if (!listed_.contains(id)) strangers.push_back({id, urls});
  }
  return strangers;
}

// What a member says of itself is tried first: the table here may be old.
void PeerTransport::UpdateLink(raft::NodeId peer) {
  Urls wanted;
  for (const auto* known : {&announced_, &listed_}) {
    const auto found = known->find(peer);
    if (found == known->end()) continue;
    for (const std::string& url : found->second) {
      if (std::find(wanted.begin(), wanted.end(), url) == wanted.end()) wanted.push_back(url);
    }
  }
  if (wanted.empty()) return DropLink(peer);
  const auto link = links_.find(peer);
  if (link != links_.end()) return link->second->SetUrls(std::move(wanted));
  auto next = std::make_unique<PeerLink>(loop_, identity_, PeerAddress{peer, std::move(wanted)},
                                         &link_surroundings_, MeterOf(peer));
  next->Start();
  links_[peer] = std::move(next);
}

// A member that cannot dial this one learns of its removal only over this link's connection.
void PeerTransport::DropLink(raft::NodeId peer) {
  auto link = links_.extract(peer);
  if (!link.empty() && link.mapped()->is_used_by_member()) {
    dropped_links_.insert(std::move(link));
    loop_->RunAfter(kAskTimeout, [this, peer] { dropped_links_.erase(peer); });
  }
  const std::lock_guard lock(meters_mutex_);
  meters_.erase(peer);
}

std::shared_ptr<PeerMeter> PeerTransport::MeterOf(raft::NodeId peer) {
  const std::lock_guard lock(meters_mutex_);
  std::shared_ptr<PeerMeter>& meter = meters_[peer];
  if (meter == nullptr) meter = std::make_shared<PeerMeter>();
  return meter;
}

std::vector<PeerValues> PeerTransport::Values() const {
  const std::lock_guard lock(meters_mutex_);
  std::vector<PeerValues> values;
  for (const auto& [peer, meter] : meters_) {
    const std::lock_guard meter_lock(meter->mutex);
    values.push_back({peer.value, meter->connected, meter->disconnects.value(),
                      meter->sent_bytes.value(), meter->sent_failures.value(),
                      meter->received_bytes.value(), meter->round_trip_seconds.Read(),
                      meter->snapshots_sent.Read(), meter->snapshots_received.Read(),
                      meter->dial_error});
  }
  return values;
}

std::vector<raft::NodeId> PeerTransport::Peers() const {
  const std::lock_guard lock(meters_mutex_);
  std::vector<raft::NodeId> peers;
  for (const auto& [peer, meter] : meters_) peers.push_back(peer);
  return peers;
}

PeerLink* PeerTransport::Link(raft::NodeId peer) {
  auto link = links_.find(peer);
  return link == links_.end() ? nullptr : link->second.get();
}

void PeerTransport::Close() {
  links_.clear();
  dropped_links_.clear();
  offers_.Close();
}

void PeerTransport::Send(std::vector<raft::Message> messages) {
  if (messages.empty()) return;
  const bool is_small = IsSmall(messages);
  bool first = false;
  {
    const std::lock_guard lock(mutex_);
    first = queued_.empty();
    if (first) {
      queued_.swap(messages);
    } else {
      queued_.insert(queued_.end(), std::make_move_iterator(messages.begin()),
                     std::make_move_iterator(messages.end()));
    }
  }
  if (!first) return;
  std::optional<RunSleepingLoops> sends_here;
  if (is_small) sends_here.emplace();
  loop_->Post([this] { SendQueued(); });
}

void PeerTransport::SendQueued() {
  std::vector<raft::Message> messages;
  {
    const std::lock_guard lock(mutex_);
    messages.swap(queued_);
  }
  std::map<raft::NodeId, stelepb::PeerFrame> frames;
  for (const raft::Message& message : messages) {
    if (std::holds_alternative<raft::InstallSnapshot>(message.body)) {
      outputs_.snapshot_wanted(message.to);
      continue;
    }
    EncodeMessage(message, frames[message.to].add_messages());
  }
  std::set<raft::NodeId> out_of_reach;
  for (auto& [to, frame] : frames) {
    if (!SendFrame(to, &frame)) out_of_reach.insert(to);
  }
  if (!out_of_reach.empty()) ReturnProposals(std::move(messages), out_of_reach);
}

bool PeerTransport::SendFrame(raft::NodeId to, stelepb::PeerFrame* frame) {
  PeerLink* const link = Link(to);
  frame->set_cluster_id(identity_.cluster_id);
  frame->set_from(identity_.self.value);
  frame->set_to(to.value);
  frame->set_history_id(history_id_);
  return link != nullptr && link->Send(frame->SerializeAsString());
}

void PeerTransport::SendProbe(raft::NodeId peer, stelepb::LinkProbe probe) {
  stelepb::PeerFrame frame;
  *frame.mutable_probe() = std::move(probe);
  if (MeterOf(peer)->connected) SendFrame(peer, &frame);
}

// The core sends everything else again by itself.
void PeerTransport::ReturnProposals(std::vector<raft::Message> messages,
                                    const std::set<raft::NodeId>& out_of_reach) {
  for (raft::Message& message : messages) {
    auto* forwarded = std::get_if<raft::ForwardedProposal>(&message.body);
    if (forwarded == nullptr || !out_of_reach.contains(message.to)) continue;
    outputs_.returned(std::move(*forwarded));
  }
}

void PeerTransport::Ask(raft::NodeId leader, std::int64_t lease_id, bool renew,
                        LeaseClock::Done done) {
  // std::function wants something it can copy.
  auto shared = std::make_shared<LeaseClock::Done>(std::move(done));
  const bool posted = loop_->Post([this, leader, lease_id, renew, shared] {
    PeerLink* link = Link(leader);
    if (link == nullptr)
      return (*shared)(absl::UnavailableError("this member does not know the leader"));
    stelepb::LeaseQuestion question;
    question.set_cluster_id(identity_.cluster_id);
    question.set_lease_id(lease_id);
    question.set_renew(renew);
    question.set_member_id(identity_.self.value);
    question.set_term(outputs_.term());
    link->Ask(
        "/stelepb.Peer/AskLease", question.SerializeAsString(), kAskTimeout,
        [shared](absl::StatusOr<std::string> bytes) {
          if (!bytes.ok()) return (*shared)(bytes.status());
          stelepb::LeaseReply reply;
          if (!reply.ParseFromString(*bytes)) {
            return (*shared)(absl::UnavailableError("malformed response from the leader"));
          }
          (*shared)(LeaseAnswer{reply.found(), reply.remaining_seconds(), reply.granted_seconds()});
        });
  });
  if (!posted) (*shared)(absl::UnavailableError("shutting down"));
}

void PeerTransport::HandOver(raft::NodeId leader, LeaseHandover handover) {
  stelepb::LeaseHandover wire;
  wire.set_cluster_id(identity_.cluster_id);
  wire.set_term(handover.term.value);
  wire.set_index(handover.index.value);
  for (const auto& [id, remaining] : handover.remaining) {
    stelepb::LeaseHandover::Lease* const lease = wire.add_leases();
    lease->set_id(id);
    lease->set_remaining_ms(absl::ToInt64Milliseconds(remaining) + 1);  // never rounded down
  }
  loop_->Post([this, leader, bytes = wire.SerializeAsString()] {
    PeerLink* link = Link(leader);
    if (link == nullptr) return;
    link->Ask("/stelepb.Peer/HandOverLeases", bytes, kAskTimeout, [](const auto& /*reply*/) {});
  });
}

void PeerTransport::AskChange(
    raft::NodeId leader, const stelepb::Command& change, absl::Duration timeout,
    std::function<void(absl::StatusOr<std::vector<stelepb::MemberRecord>>)> answer) {
  PeerLink* link = Link(leader);
  if (link == nullptr || !link->connected()) {
    return answer(absl::AbortedError("the leader cannot be reached"));
  }
  stelepb::MemberChangeQuestion question;
  question.set_cluster_id(identity_.cluster_id);
  *question.mutable_change() = change;
  link->Ask(
      "/stelepb.Peer/ChangeMembers", question.SerializeAsString(), timeout,
      [answer = std::move(answer)](absl::StatusOr<std::string> bytes) {
        if (!bytes.ok()) return answer(bytes.status());
        stelepb::MemberList list;
        if (!list.ParseFromString(*bytes)) {
          return answer(absl::UnavailableError("malformed response from the leader"));
        }
        answer(std::vector<stelepb::MemberRecord>(list.members().begin(), list.members().end()));
      });
}

void PeerTransport::AskAdmission(
    raft::NodeId peer, const stelepb::AdmissionQuestion& question,
    const std::function<void(absl::StatusOr<Admission::Answer>)>& answer) {
  const bool posted = loop_->Post([this, peer, question, answer] {
    PeerLink* link = Link(peer);
    if (link == nullptr || !link->connected()) {
      return answer(absl::UnavailableError("the member cannot be reached"));
    }
    link->Ask("/stelepb.Peer/Admit", question.SerializeAsString(), kAskTimeout,
              [this, answer](const absl::StatusOr<std::string>& bytes) {
                stelepb::AdmissionAnswer reply;
                if (!bytes.ok()) return answer(bytes.status());
                if (!reply.ParseFromString(*bytes)) {
                  return answer(absl::UnavailableError("malformed response"));
                }
                const std::vector<stelepb::MemberRecord> members(reply.members().begin(),
                                                                 reply.members().end());
                for (PeerAddress& other : OthersOf(members, identity_.self)) {
                  if (!links_.contains(other.id)) Announce(std::move(other));
                }
                answer(Admission::Answer{reply.known_epoch(),
                                         reply.acked_index(),
                                         {{reply.applied_index()}, VotersOf(members), members},
                                         reply.removed(),
                                         reply.history_id(),
                                         {{reply.last_index()}, {reply.last_term()}},
                                         reply.knows_leader(),
                                         reply.history(),
                                         false,
                                         {reply.term()},
                                         reply.outdated()});
              });
  });
  if (!posted) answer(absl::UnavailableError("shutting down"));
}

void PeerTransport::ReportState(raft::NodeId leader, const stelepb::StateReport& report,
                                std::function<void(absl::StatusOr<stelepb::StateVerdict>)> done) {
  PeerLink* link = Link(leader);
  if (link == nullptr || !link->connected()) {
    return done(absl::UnavailableError("the leader cannot be reached"));
  }
  link->Ask("/stelepb.Peer/ReportState", report.SerializeAsString(), kReportTimeout,
            [done = std::move(done)](const absl::StatusOr<std::string>& bytes) {
              stelepb::StateVerdict verdict;
              if (!bytes.ok()) return done(bytes.status());
              if (!verdict.ParseFromString(*bytes)) {
                return done(absl::UnavailableError("malformed response"));
              }
              done(verdict);
            });
}

}  // namespace stele::server
