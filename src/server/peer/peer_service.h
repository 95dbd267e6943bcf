// What other members may ask of this one. Every stream and frame must name this cluster and this
// member; others are refused with a text that names both sides.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "src/raft/message.h"
#include "src/server/api/method_rows.h"
#include "src/server/lease/lease_keeper.h"
#include "src/server/maintenance/state_watch.h"
#include "src/server/peer/admission_desk.h"
#include "src/server/peer/history_guard.h"
#include "src/server/peer/peer_gate.h"
#include "src/server/peer/snapshot_receiver.h"
#include "src/server/rpc/ports.h"
#include "src/storage/member/identity.h"

namespace stele::server {

struct PeerServiceOutputs {
  std::function<void(std::vector<raft::Message>)> messages;
  std::function<void(raft::NodeId from, std::size_t bytes)> received;  // a frame
  std::function<void(raft::NodeId from, const stelepb::LinkProbe&)> probe;
  // Refuses a caller that has another history. Any thread.
  std::function<absl::Status(HistoryGuard::Caller)> check_history;
  // Refuses a caller at this address whose certificate is another machine's. Any thread.
  std::function<absl::Status(const PeerAddress&, const std::string& address)> check_certificate =
      [](const PeerAddress& /*caller*/, const std::string& /*address*/) {
        return absl::OkStatus();
      };
  // Whether a frame with this history id is of another history. Any thread.
  std::function<bool(std::uint64_t history_id)> is_foreign;
  // A member called and said where it can be reached.
  std::function<void(PeerAddress)> announced;
  // It offers its connection for calls in the other direction.
  std::function<std::unique_ptr<CallHandler>(raft::NodeId from, std::shared_ptr<Call>)> reverse;
  std::function<void(stelepb::Command change, MemberChanger::Done done)> change_members;
  std::function<void(const stelepb::AdmissionQuestion&, AdmissionDesk::Done)> admission;
  std::function<absl::Status(const stelepb::AdmissionQuestion&)> check_release =
      [](const stelepb::AdmissionQuestion& /*question*/) { return absl::OkStatus(); };
  std::function<void(const stelepb::StateReport&, StateWatch::Done)> state_report;
  // While it is true, a serializable ListMembers fails with StoppedError. Any thread.
  std::function<bool()> will_stop = [] { return false; };
  std::string id_salt;  // of the founders, see BootRecord
};

// Adds the rows of stelepb.Peer. Everything outlives the table.
void AddPeerMethods(const PeerIdentity& identity, PeerServiceOutputs outputs, PeerGate* gate,
                    LeaseKeeper* leases, Reader* reader, SnapshotReceiver* snapshots,
                    MethodRows* rows);

}  // namespace stele::server
