// The node and its clients: the method tables, the ports, and when they open.
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/server/api/client_methods.h"
#include "src/server/api/large_answers.h"
#include "src/server/auth/jwt.h"
#include "src/server/node.h"
#include "src/server/peer/peer_service.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {

void Node::MakeMethods() {
  http_ = std::make_unique<HttpEndpoints>(this, reads_.get(), [this] { return Metrics(); });
  internal_watches_ = std::make_unique<HubWatchSource>(watch_hub_.get());
  ClientPorts ports;
  ports.facts = this;
  ports.proposer = proposals_.get();
  ports.reader = reads_.get();
  ports.compaction = apply_loop_.get();
  ports.lease_clock = lease_keeper_.get();
  ports.members = membership_.get();
  ports.watches = internal_watches_.get();
  ports.guard = gate_keeper_.get();
  ports.random = RandomBits;
  ports.in_background = [this](auto task) { scans_.Post(std::move(task)); };
  ports.in_turn = [this](auto task) { pages_.Post(std::move(task)); };
  ports.defragment = [this] { return Defragment(); };
  ports.meters = &api_meters_;
  if (audit_log_ != nullptr) {
    ports.audit = [this](std::string line) { audit_log_->Note(std::move(line)); };
  }
  ports.make_backup = [this](BackupDone done) { MakeBackup(std::move(done)); };
  ports.with_files = [this](auto task) { files_.Post(std::move(task)); };
  ports.after = [this](absl::Duration delay, auto task) {
    peer_loop_->RunAfter(delay, std::move(task));
  };
  ports.now = [this] { return clock_.Now(); };
  ports.hits = limit_hits_;
  ports.large_answers = std::make_shared<LargeAnswers>(LargeAnswers::Surroundings{
      answer_memory_, ports.in_turn, ports.after, ports.now, limit_hits_});
  // Leases shorter than one and a half election timeouts could not outlive an election.
  const std::int64_t ttl_min = (3 * options_.election_timeout_ms / 2 + 999) / 1000;
  AddClientMethods(
      ports,
      {.kv = {static_cast<int>(options_.max_txn_ops),
              {options_.max_delete_keys, memory_budget_.large_response_bytes}},
       .lease = {ttl_min, &leader_bound_streams_, options_.max_leases,
                 [this] { return lease_keeper_->lease_count(); }},
       .range_stream = {options_.max_request_bytes},
       .snapshot = {options_.backup_bandwidth, static_cast<int>(options_.max_snapshots)},
       .auth = {.bcrypt_cost = static_cast<int>(options_.bcrypt_cost),
                .in_hash_pool = [this](auto task) { return hashes_.Post(std::move(task)); },
                .signer = token_signer_.get(),
                .failures = std::make_shared<FailedLogins>(options_.failed_login_rate)},
       .quota_bytes = QuotaBytes(options_)},
      watch_service_->WatchMethod(), &client_methods_);

  if (options_.enable_grpc_gateway) {
    JsonGateway::Options gateway;
    gateway.max_message_bytes = MaxReceiveMessageBytes(options_);
    gateway.refuses_certificate_names = [this] {
      return options_.client_cert_auth && !gate_keeper_->open();
    };
    gateway.in_background = [this](auto task) { json_.Post(std::move(task)); };
    gateway_ = std::make_shared<JsonGateway>(std::move(gateway), &client_methods_);
  }

  AddPeerMethods(identity_, MakePeerOutputs(), &gate_, lease_keeper_.get(), reads_.get(),
                 snapshot_receiver_.get(), &peer_methods_);
}

absl::Status Node::LoadTokenSigner() {
  const absl::StatusOr<std::optional<JwtOptions>> wanted = ParseAuthToken(options_.auth_token);
  if (!wanted.ok()) return wanted.status();
  if (!wanted->has_value()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<Jwt>> jwt = Jwt::Load(**wanted);
  if (!jwt.ok()) return Prefix("--auth-token: ", jwt.status());
  token_signer_ = *std::move(jwt);
  return absl::OkStatus();
}

absl::Status Node::OpenAudit() {
  if (options_.audit_log.empty()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<AuditLog>> log = AuditLog::Open(options_.audit_log, &clock_);
  if (!log.ok()) return Prefix("--stele-audit-log: ", log.status());
  audit_log_ = *std::move(log);
  audit_thread_ = std::make_unique<ThreadRunner>(audit_log_.get(), "audit");
  audit_log_->set_wake([this] { audit_thread_->Wake(); });
  audit_thread_->Start();
  return absl::OkStatus();
}

void Node::MakeAuth() {
  tokens_ = std::make_unique<TokenTable>(&clock_, absl::Seconds(options_.auth_token_ttl_s),
                                         log_->last_index());
  AuthGate::Options options;
  options.trust_common_names = options_.client_cert_auth;
  gate_keeper_ =
      std::make_unique<AuthGate>(options, reads_.get(), tokens_.get(), token_signer_.get());
  gate_keeper_->OnAuthState(store_->View()->auth());
}

// Before the events of the same pass: whoever may not see them any more must not.
void Node::OnAuthOutput(const storage::ApplyOutput& output) {
  if (!output.token_changes.empty()) tokens_->Apply(output.token_changes);
  if (!output.auth_changed) return;
  const bool was_open = gate_keeper_->open();
  gate_keeper_->OnAuthState(store_->View()->auth());
  if (gate_keeper_->open() != was_open) {
    spdlog::info("authentication is {}", was_open ? "on: only users may do anything" : "off");
  }
  watch_hub_->OnAuthChanged();
}

void Node::StartAutoCompaction() {
  auto_compaction_ = MakeAutoCompaction(options_.auto_compaction, clock_.Now(),
                                        store_->View()->current_revision());
  if (auto_compaction_ == nullptr) return;
  peer_loop_->Post([this] {
    peer_loop_->RunAfter(auto_compaction_->Interval(), [this] { TickAutoCompaction(); });
  });
}

void Node::TickAutoCompaction() {
  const std::optional<std::int64_t> revision = auto_compaction_->Tick(
      clock_.Now(), store_->View()->current_revision(), raft_loop_->facts().is_leader);
  peer_loop_->RunAfter(auto_compaction_->Interval(), [this] { TickAutoCompaction(); });
  if (!revision) return;
  stelepb::Command command;
  command.mutable_compact()->set_revision(*revision);
  command.mutable_caller()->set_server(true);
  proposals_->Propose(&command, [this, revision](const storage::CommandResult& result) {
    // Somebody else may have compacted further.
    const bool compacted = result.status.ok() || absl::IsOutOfRange(result.status);
    if (!compacted) {
      return spdlog::warn("automatic compaction at revision {} failed: {}", *revision,
                          std::string(result.status.message()));
    }
    spdlog::info("automatic compaction at revision {}", *revision);
    peer_loop_->Post([this, revision] { auto_compaction_->OnCompacted(clock_.Now(), *revision); });
  });
}

// The member table has this start: the announcement may have come with a snapshot, whose entries
// nobody hears of one by one.
bool Node::IsAnnounced() const {
  for (const stelepb::MemberRecord& member : store_->View()->Members()) {
    if (member.id() == identity_.self.value) return member.boot_epoch() == boot_.epoch();
  }
  return false;
}

// Tells the cluster this member's name and client URLs: the proof that there is a leader and that
// this member can reach it.
absl::Status Node::PublishAttributes(const std::function<bool()>& give_up) {
  std::string last_cause;
  absl::Duration hint_at = clock_.Now() + absl::Seconds(30);
  while (true) {
    stelepb::Command command;
    stelepb::MemberAttributes* attributes = command.mutable_member_attributes();
    attributes->set_member_id(identity_.self.value);
    attributes->set_name(options_.name);
    attributes->set_boot_epoch(boot_.epoch());
    attributes->set_apply_rule(static_cast<std::uint32_t>(storage::kNewestApplyRule));
    const Reader::View view = store_->View();
    if (storage::CommonApplyRule(*view, identity_.self.value) >=
        storage::ApplyRule::kAnswersBounded) {
      attributes->set_history_id(view->history_id() != 0 ? view->history_id() : RandomId());
    }
    for (const std::string& url : options_.advertise_client_urls) attributes->add_client_urls(url);
    auto outcome = std::make_shared<std::promise<absl::Status>>();
    std::future<absl::Status> attempt = outcome->get_future();
    proposals_->Propose(&command, [outcome](const storage::CommandResult& result) {
      outcome->set_value(result.status);
    });
    while (attempt.wait_for(std::chrono::milliseconds(20)) != std::future_status::ready) {
      if (IsAnnounced()) return absl::OkStatus();
      if (give_up()) return absl::CancelledError("asked to stop");
    }
    absl::Status status = attempt.get();
    if (status.ok()) return status;
    std::string cause(status.message());
    if (cause != last_cause) spdlog::warn("waiting for a leader: {}", cause);
    if (clock_.Now() >= hint_at) {
      hint_at = absl::InfiniteDuration();
      spdlog::warn(
          "there is still no leader, for which a majority of the members is needed. If the others "
          "are lost for good, start this one with --force-new-cluster");
    }
    last_cause = std::move(cause);
    // Some refusals come at once, and would come as often as one asks.
    for (int poll = 0; poll < 10; ++poll) {
      if (give_up()) return absl::CancelledError("asked to stop");
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
  }
}

}  // namespace stele::server
