// Stands between the handlers and the member. While the cluster follows, it passes writes and lease
// calls to the source and makes reads wait for it; during a switch it holds them. Any thread.
//
// Each request first confirms the phase with a linearizable read of this cluster, and a write is
// acknowledged only once the copy has it (docs/internals/follow.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "src/features/follow/fallback.h"
#include "src/features/follow/source.h"
#include "src/features/follow/users_check.h"
#include "src/features/follow/view_waits.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class Forwarder final : public Proposer, public Reader, public LeaseClock {
 public:
  // All outlive this object.
  struct Dependencies {
    const Clock* clock;
    Proposer* proposer;
    Reader* reader;
    LeaseClock* leases;
    Source* source;
    ViewWaits* waits;
    std::function<void(absl::Duration, std::function<void()>)> after;
    absl::Duration request_timeout;
    const NodeFacts* facts;
    const Fallback* fallback;
    const FollowStatus* board;
    UsersCheck* users;
  };

  explicit Forwarder(Dependencies deps);

  // Call this after the plan has changed.
  void OnPlan(const stelepb::FollowPlan& plan);
  // Returns what this member has forwarded since the last call.
  stelepb::FollowCommand::Forwarded TakeForwarded();

  void Propose(stelepb::Command* command, Proposer::Done done) override {
    ProposeIf({}, command, std::move(done));
  }
  void ProposeIf(Conditions&& conditions, stelepb::Command* command, Proposer::Done done) override;
  bool needs_passwords() const override { return !is_plain_; }

  void Linearizable(Reader::Done done) override;
  View LinearizableNow() override;
  View Serializable() override { return deps_.reader->Serializable(); }
  void SerializableLater(Reader::Done done) override {
    deps_.reader->SerializableLater(std::move(done));
  }

  void Ask(std::int64_t lease_id, bool renew, LeaseClock::Done done) override;
  void List(ListDone done) override { deps_.leases->List(std::move(done)); }

  // See ClientPorts::confirm_login. If the whole cluster has lost the source, the copy decides,
  // because an operator must be able to promote.
  void ConfirmLogin(const std::string& user, const std::string& password, bool matches_copy,
                    const ClientPorts::LoginDone& done);
  const std::atomic<bool>* locked_out() const { return deps_.board->locked_out(); }

 private:
  class RoutedRequest;
  class Write;
  class Read;
  class LeaseQuestion;

  bool ServesHere(const storage::ReadView& view) const;
  void NoteLease(std::int64_t lease_id);

  const Dependencies deps_;
  std::atomic<bool> is_plain_ = true;  // no request concerns another cluster
  std::mutex mutex_;
  stelepb::FollowCommand::Forwarded forwarded_;  // guarded by mutex_
};

}  // namespace stele::server
