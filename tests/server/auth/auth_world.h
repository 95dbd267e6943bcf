// A member without sockets and log: the real method table, guard and store. What is proposed is
// applied at once, unless a test holds it back.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "proto/rpc.pb.h"
#include "src/server/api/client_methods.h"
#include "src/server/auth/auth_gate.h"
#include "src/server/auth/token_table.h"
#include "tests/server/fake_clock.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::server {

// One unary call, or the beginning of a stream.
class WorldCall final : public Call {
 public:
  explicit WorldCall(std::map<std::string, std::string> metadata,
                     std::optional<std::string> common_name = std::nullopt)
      : metadata_(std::move(metadata)), common_name_(std::move(common_name)) {}

  std::optional<std::string> Metadata(std::string_view name) const override {
    const auto found = metadata_.find(std::string(name));
    if (found == metadata_.end()) return std::nullopt;
    return found->second;
  }
  absl::Time deadline() const override { return absl::InfiniteFuture(); }
  std::string peer() const override { return "test"; }
  bool ended() const override { return status.has_value(); }
  void Write(std::span<const Bytes> parts) override {
    std::string& message = written.emplace_back();
    for (const Bytes& part : parts) message += *part;
  }
  void Finish(const absl::Status& end) override {
    if (!status) status = end;
  }
  void Reply(std::string message) override {
    if (status) return;
    written.push_back(std::move(message));
    status = absl::OkStatus();
  }
  std::size_t queued_bytes() const override { return 0; }
  void NotifyDrained(std::size_t /*threshold*/, std::function<void()> drained) override {
    drained();
  }
  std::string certificate_name() const override { return common_name_.value_or(""); }

  std::vector<std::string> written;
  std::optional<absl::Status> status;  // none: still under way

 private:
  const std::map<std::string, std::string> metadata_;
  const std::optional<std::string> common_name_;
};

class AuthWorld : public NodeFacts,
                  public Proposer,
                  public Reader,
                  public LeaseClock,
                  public MemberChanger,
                  public CompactionWatch,
                  public WatchSource {
 public:
  explicit AuthWorld(AuthGate::Options options = {}, const TokenSigner* signer = nullptr);

  // Calls the method as whoever the metadata names; the answer is in the call.
  std::shared_ptr<WorldCall> Ask(const std::string& path, const google::protobuf::Message& request,
                                 std::map<std::string, std::string> metadata = {},
                                 std::optional<std::string> common_name = std::nullopt);
  // The status of a call that answers at once.
  absl::Status StatusOf(const std::string& path, const google::protobuf::Message& request,
                        const std::string& token = "");
  // Logs in; empty if that is refused.
  std::string TokenFor(const std::string& user, const std::string& password);

  void AddUser(const std::string& name, const std::string& password,
               const std::vector<std::string>& roles = {});
  void AddRole(const std::string& name);
  void Grant(const std::string& role, authpb::Permission::Type type, const std::string& key,
             const std::string& range_end = "");
  // Makes root, with the password "root", and turns authentication on.
  void Enable();

  // Applies a command as the log would bring it, whoever may have asked for it.
  storage::CommandResult Apply(stelepb::Command command);

  // What is proposed, or asked of leases, from now on waits for Release.
  void Hold() { holds_ = true; }
  void Release();
  // Applied entries become visible to reads of this member only with CatchUp, or by a linearizable
  // read: as if it lagged.
  void Lag();
  void CatchUp();

  // NodeFacts
  std::uint64_t cluster_id() const override { return 1; }
  std::uint64_t member_id() const override { return 2; }
  std::uint64_t raft_term() const override { return 1; }
  bool has_leader() const override { return true; }
  NodeStatus Status() const override { return {}; }

  void Propose(stelepb::Command* command, Proposer::Done done) override;
  void Linearizable(Reader::Done done) override;
  View Serializable() override { return seen_; }
  void Ask(std::int64_t lease_id, bool renew, LeaseClock::Done done) override;
  void List(ListDone done) override;
  void Change(stelepb::Command change, MemberChanger::Done done) override;
  void MoveLeader(std::uint64_t target, absl::AnyInvocable<void(absl::Status)> done) override;
  void WhenCompacted(std::int64_t revision, absl::AnyInvocable<void()> done) override;
  std::uint64_t Begin(etcdserverpb::WatchCreateRequest request, WatchListener listener) override;
  void End(std::uint64_t watch) override;

  FakeClock clock;
  TokenTable tokens;
  AuthGate gate;
  MethodRows rows;
  int linearizable_reads = 0;
  std::vector<std::string> log;  // every command that was applied, as its bytes

 private:
  storage::MemEngine engine_;
  std::unique_ptr<storage::StateMachine> store_;
  View seen_;
  bool lags_ = false;
  bool holds_ = false;
  std::vector<storage::TokenChange> unseen_tokens_;
  std::vector<std::pair<stelepb::Command, Proposer::Done>> held_;
  std::vector<std::pair<LeaseAnswer, LeaseClock::Done>> held_answers_;
};

}  // namespace stele::server
