// What the node tells of itself in /metrics.
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/node.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {

// On the apply thread, or before it runs.
void Node::TellAlarms() {
  std::set<std::string> raised;
  for (const etcdserverpb::AlarmMember& alarm : store_->View()->Alarms()) {
    raised.insert(fmt::format("alarm {} of member {:x}",
                              etcdserverpb::AlarmType_Name(alarm.alarm()), alarm.memberid()));
  }
  for (const std::string& alarm : raised) {
    if (!told_alarms_.contains(alarm)) spdlog::error("{} is raised", alarm);
  }
  for (const std::string& alarm : told_alarms_) {
    if (!raised.contains(alarm)) spdlog::info("{} is cleared", alarm);
  }
  told_alarms_ = std::move(raised);
}

MetricValues Node::Metrics() const {
  const RaftFacts& facts = raft_loop_->facts();
  const std::shared_ptr<const storage::ReadView> view = store_->View();
  MetricValues values;
  values.node = Status();
  values.extensive = options_.metrics == "extensive";
  values.is_leader = facts.is_leader;
  values.leader_changes = facts.leader_changes;
  values.commit_index = facts.commit_index;
  values.proposals_pending = proposals_->waiting();
  values.proposals_failed = proposals_->failed();
  values.reads_failed = reads_->failed();
  values.slow_read_rounds = reads_->slow_rounds();
  values.current_revision = view->current_revision();
  values.compact_revision = view->compact_revision();
  values.auth_revision = view->auth().revision();
  values.lease_renewals = lease_keeper_->renewals();
  values.client_connections = client_front_->connection_count();
  values.quota_bytes = QuotaBytes(options_);
  values.raft_inbox = raft_loop_->inbox_size();
  values.apply_inbox = apply_loop_->inbox_size();
  values.disk_level = static_cast<std::uint64_t>(disk_space_->level());
  values.in_repair = in_repair_;
  values.history_conflicts = history_guard_->conflict_count();
  values.set_aside_directories = kept_data_->count();
  for (const etcdserverpb::AlarmMember& alarm : view->Alarms()) {
    ++(alarm.alarm() == etcdserverpb::NOSPACE ? values.space_alarms : values.corrupt_alarms);
  }
  values.state_checks_agreed = state_watch_->agreed();
  values.scrub_rounds = scrub_->rounds();
  values.scrub_bytes = scrub_->bytes();
  values.limit_hits = limit_hits_.get();
  values.answer_bytes = answer_memory_->bytes();
  values.audit_lost = audit_log_ == nullptr ? 0 : audit_log_->lost();
  if (client_tls_ != nullptr) values.client_certificate_end = client_tls_->CertificateEnd();
  if (peer_tls_ != nullptr) values.peer_certificate_end = peer_tls_->CertificateEnd();
  values.peers = transport_->Values();
  values.raft = &raft_loop_->meters();
  values.apply = &apply_loop_->meters();
  values.api = &api_meters_;
  values.watch = &watch_hub_->counters();
  values.health = &http_->health_meters();
  values.methods = &client_methods_;
  values.fronts = client_front_->Meters();
  return values;
}

}  // namespace stele::server
