#include "src/server/peer/peer_service.h"

#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "proto/peer.pb.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/base/status_macros.h"
#include "src/base/url.h"
#include "src/server/peer/codec.h"
#include "src/server/peer/reverse_server.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/log_pace.h"

namespace stele::server {
namespace {

absl::Status CheckCluster(const PeerIdentity& identity, const Call& call) {
  const std::string cluster = call.Metadata("stele-cluster-id").value_or("");
  const std::string ours = fmt::format("{:x}", identity.cluster_id);
  if (cluster != ours) {
    return absl::FailedPreconditionError(fmt::format(
        "etcdserver: cluster ID mismatch: this member belongs to cluster {}, the caller to '{}'",
        ours, cluster));
  }
  return absl::OkStatus();
}

absl::Status CheckAddressee(const PeerIdentity& identity, const Call& call) {
  const std::string to = call.Metadata("stele-to").value_or("");
  const std::string self = fmt::format("{:x}", identity.self.value);
  if (to != self) {
    return absl::FailedPreconditionError(fmt::format("this is member {}, not '{}'", self, to));
  }
  return absl::OkStatus();
}

std::optional<raft::NodeId> Sender(const Call& call) {
  const std::string from = call.Metadata("stele-from").value_or("");
  raft::NodeId sender;
  const auto [end, error] =
      std::from_chars(from.data(), from.data() + from.size(), sender.value, 16);
  if (from.empty() || error != std::errc() || end != from.data() + from.size()) return std::nullopt;
  return sender;
}

// Where the caller says that it can be reached; URLs that make no sense are left out.
std::vector<std::string> AnnouncedUrls(const Call& call) {
  std::vector<std::string> urls = SplitList(call.Metadata("stele-peer-urls").value_or(""));
  std::erase_if(urls, [](const std::string& url) { return !ParseUrl(url).ok(); });
  return urls;
}

absl::Status Admit(const PeerIdentity& identity, const PeerServiceOutputs& outputs, PeerGate* gate,
                   const std::shared_ptr<Call>& call) {
  absl::Status cluster = CheckCluster(identity, *call);
  const std::optional<raft::NodeId> sender = Sender(*call);
  if (!sender) {
    return cluster.ok() ? absl::InvalidArgumentError("the caller sent no member ID") : cluster;
  }
  std::vector<std::string> urls = AnnouncedUrls(*call);
  // Before the gate: a removal in this history says nothing about the data of another one.
  absl::Status history = outputs.check_history(
      {*sender, urls, cluster.ok(), call->Metadata("stele-history").value_or("")});
  if (!cluster.ok()) return cluster;
  if (history.ok()) {
    if (absl::Status status = gate->Admit(*sender, call); !status.ok()) return status;
    STELE_TRY(outputs.check_certificate({*sender, urls}, call->peer()));
  }
  // Also of who means somebody else with these URLs: this member may have lost its data, and not
  // know of anybody.
  if (!urls.empty()) outputs.announced({*sender, std::move(urls)});
  return history.ok() ? CheckAddressee(identity, *call) : history;
}

// Frames of one other member, until either side goes.
class ExchangeStream final : public CallHandler {
 public:
  ExchangeStream(const PeerIdentity& identity, const PeerServiceOutputs* outputs,
                 std::shared_ptr<Call> call)
      : identity_(identity), outputs_(outputs), call_(std::move(call)) {}

  void OnMessage(std::string_view bytes) override {
    stelepb::PeerFrame frame;
    if (!frame.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
        frame.cluster_id() != identity_.cluster_id || frame.to() != identity_.self.value) {
      return Refuse("a frame that is not for this member");
    }
    if (outputs_->is_foreign(frame.history_id())) {  // its sender logs it, once
      return call_->Finish(OtherHistoryError());
    }
    std::vector<raft::Message> messages;
    messages.reserve(static_cast<std::size_t>(frame.messages_size()));
    for (stelepb::RaftMessage& wire : *frame.mutable_messages()) {
      std::optional<raft::Message> message = DecodeMessage(std::move(wire));
      if (!message || message->from.value != frame.from() || message->to != identity_.self) {
        return Refuse("a malformed message, or one of a release before 0.7.0");
      }
      messages.push_back(*std::move(message));
    }
    outputs_->received({frame.from()}, bytes.size());
    if (frame.has_probe()) outputs_->probe({frame.from()}, frame.probe());
    if (!messages.empty()) outputs_->messages(std::move(messages));
  }

  void OnHalfClose() override { call_->Finish(absl::OkStatus()); }

 private:
  void Refuse(const char* what) {
    spdlog::warn("closing the stream of member {}: it sent {}", call_->peer(), what);
    call_->Finish(absl::InvalidArgumentError(what));
  }

  const PeerIdentity identity_;
  const PeerServiceOutputs* const outputs_;
  const std::shared_ptr<Call> call_;
};

// Answers nothing and hears nothing: the call was refused when it came.
class RefusedStream final : public CallHandler {
 public:
  void OnMessage(std::string_view) override {}
};

// Parses a unary call's question; false, with the call refused, if it is not for this cluster.
template <class Question>
bool TakeQuestion(const PeerIdentity& identity, std::string_view bytes, Call* call,
                  Question* question) {
  if (question->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
      question->cluster_id() == identity.cluster_id) {
    return true;
  }
  call->Finish(absl::InvalidArgumentError("a request for another cluster"));
  return false;
}

void AnswerLease(const PeerIdentity& identity, LeaseKeeper* leases, std::shared_ptr<Call> call,
                 std::string_view bytes) {
  stelepb::LeaseQuestion question;
  if (!TakeQuestion(identity, bytes, call.get(), &question)) return;
  leases->AnswerPeer(question.lease_id(), question.renew(),
                     [call = std::move(call)](absl::StatusOr<LeaseAnswer> answer) {
                       if (!answer.ok()) return call->Finish(answer.status());
                       stelepb::LeaseReply reply;
                       reply.set_found(answer->found);
                       reply.set_remaining_seconds(answer->remaining_seconds);
                       reply.set_granted_seconds(answer->granted_seconds);
                       call->Reply(reply.SerializeAsString());
                     },
                     {{question.member_id()}, {question.term()}});
}

void TakeLeases(const PeerIdentity& identity, LeaseKeeper* leases, Call* call,
                std::string_view bytes) {
  stelepb::LeaseHandover wire;
  if (!TakeQuestion(identity, bytes, call, &wire)) return;
  LeaseHandover handover{raft::Term{wire.term()}, {}, raft::Index{wire.index()}};
  for (const stelepb::LeaseHandover::Lease& lease : wire.leases()) {
    handover.remaining.emplace_back(lease.id(), absl::Milliseconds(lease.remaining_ms()));
  }
  leases->OnHandover(std::move(handover));
  call->Reply(stelepb::LeaseHandoverReply().SerializeAsString());
}

stelepb::MemberList ListOf(const PeerIdentity& identity,
                           const std::vector<stelepb::MemberRecord>& members) {
  stelepb::MemberList list;
  list.set_cluster_id(identity.cluster_id);
  *list.mutable_members() = {members.begin(), members.end()};
  return list;
}

void AnswerChange(const PeerIdentity& identity, const PeerServiceOutputs& outputs,
                  std::shared_ptr<Call> call, std::string_view bytes) {
  stelepb::MemberChangeQuestion question;
  if (!TakeQuestion(identity, bytes, call.get(), &question)) return;
  outputs.change_members(std::move(*question.mutable_change()),
                         [identity, call = std::move(call)](auto members) {
                           if (!members.ok()) return call->Finish(members.status());
                           call->Reply(ListOf(identity, *members).SerializeAsString());
                         });
}

void AnswerAdmission(const PeerIdentity& identity, const PeerServiceOutputs& outputs,
                     std::shared_ptr<Call> call, std::string_view bytes) {
  // Another member may have the URLs of the one that is meant, and none of its memory.
  if (absl::Status status = CheckAddressee(identity, *call); !status.ok()) {
    return call->Finish(status);
  }
  stelepb::AdmissionQuestion question;
  if (!TakeQuestion(identity, bytes, call.get(), &question)) return;
  if (absl::Status status = outputs.check_release(question); !status.ok()) {
    return call->Finish(status);
  }
  outputs.admission(question, [call = std::move(call)](const stelepb::AdmissionAnswer& answer) {
    call->Reply(answer.SerializeAsString());
  });
}

void AnswerStateReport(const PeerIdentity& identity, const PeerServiceOutputs& outputs,
                       std::shared_ptr<Call> call, std::string_view bytes) {
  stelepb::StateReport report;
  if (!TakeQuestion(identity, bytes, call.get(), &report)) return;
  outputs.state_report(report, [call = std::move(call)](const auto& verdict) {
    if (!verdict.ok()) return call->Finish(verdict.status());
    call->Reply(verdict->SerializeAsString());
  });
}

void AnswerList(const PeerIdentity& identity, const PeerServiceOutputs& outputs, Reader* reader,
                std::shared_ptr<Call> call, std::string_view bytes) {
  stelepb::MemberListQuestion question;
  (void)question.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  if (question.serializable() && outputs.will_stop()) return call->Finish(StoppedError());
  auto answer = [identity, id_salt = outputs.id_salt,
                 call = std::move(call)](absl::StatusOr<Reader::View> view) {
    if (!view.ok()) return call->Finish(view.status());
    stelepb::MemberList list = ListOf(identity, (*view)->Members());
    const std::vector<stelepb::MemberRecord> founders = (*view)->Founders();
    *list.mutable_founders() = {founders.begin(), founders.end()};
    list.set_id_salt(id_salt);
    list.set_member_id(identity.self.value);
    *list.mutable_history() = (*view)->history();
    call->Reply(list.SerializeAsString());
  };
  if (question.serializable()) return answer(reader->Serializable());
  reader->Linearizable(std::move(answer));
}

void AddUnary(const char* path,
              std::function<void(std::shared_ptr<Call>, std::string_view)> on_request,
              MethodRows* rows) {
  Method row;
  row.path = path;
  row.kind = MethodKind::kUnary;
  row.on_request = std::move(on_request);
  rows->Add(std::move(row));
}

}  // namespace

void AddPeerMethods(const PeerIdentity& identity, PeerServiceOutputs outputs, PeerGate* gate,
                    LeaseKeeper* leases, Reader* reader, SnapshotReceiver* snapshots,
                    MethodRows* rows) {
  const auto shared = std::make_shared<const PeerServiceOutputs>(std::move(outputs));
  // Whoever is refused tries again ten times a second, maybe for days.
  const auto pace = std::make_shared<LogPace>(/*at_once=*/5, absl::Seconds(10));
  const auto stream = [&](const char* path, auto make_handler) {
    Method row;
    row.path = path;
    row.kind = MethodKind::kBidiStream;
    row.on_stream = [identity, shared, gate, pace,
                     make_handler](std::shared_ptr<Call> call) -> std::unique_ptr<CallHandler> {
      if (absl::Status refused = Admit(identity, *shared, gate, call); !refused.ok()) {
        if (const auto left_out = pace->Admit(MonotonicNow())) {
          if (*left_out > 0) spdlog::warn("rejected {} more peer RPCs", *left_out);
          spdlog::warn("refusing {}: {}", call->peer(), std::string(refused.message()));
        }
        call->Finish(refused);
        return std::make_unique<RefusedStream>();
      }
      return make_handler(std::move(call));
    };
    rows->Add(std::move(row));
  };
  stream("/stelepb.Peer/Exchange", [identity, shared](std::shared_ptr<Call> call) {
    return std::make_unique<ExchangeStream>(identity, shared.get(), std::move(call));
  });
  stream(kReversePath, [shared](std::shared_ptr<Call> call) {
    const raft::NodeId sender = Sender(*call).value_or(raft::kNoNode);
    return shared->reverse(sender, std::move(call));
  });
  stream("/stelepb.Peer/InstallSnapshot",
         [snapshots](std::shared_ptr<Call> call) { return snapshots->Receive(std::move(call)); });
  AddUnary(
      "/stelepb.Peer/AskLease",
      [identity, leases](std::shared_ptr<Call> call, std::string_view bytes) {
        AnswerLease(identity, leases, std::move(call), bytes);
      },
      rows);
  AddUnary(
      "/stelepb.Peer/HandOverLeases",
      [identity, leases](const std::shared_ptr<Call>& call, std::string_view bytes) {
        TakeLeases(identity, leases, call.get(), bytes);
      },
      rows);
  AddUnary(
      "/stelepb.Peer/ChangeMembers",
      [identity, shared](std::shared_ptr<Call> call, std::string_view bytes) {
        AnswerChange(identity, *shared, std::move(call), bytes);
      },
      rows);
  AddUnary(
      "/stelepb.Peer/Admit",
      [identity, shared](std::shared_ptr<Call> call, std::string_view bytes) {
        AnswerAdmission(identity, *shared, std::move(call), bytes);
      },
      rows);
  AddUnary(
      "/stelepb.Peer/ReportState",
      [identity, shared](std::shared_ptr<Call> call, std::string_view bytes) {
        AnswerStateReport(identity, *shared, std::move(call), bytes);
      },
      rows);
  AddUnary(
      "/stelepb.Peer/ListMembers",
      [identity, shared, reader](std::shared_ptr<Call> call, std::string_view bytes) {
        AnswerList(identity, *shared, reader, std::move(call), bytes);
      },
      rows);
}

}  // namespace stele::server
