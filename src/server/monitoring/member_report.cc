#include "src/server/monitoring/member_report.h"

#include <cstdint>

#include "src/base/version.h"

namespace stele::server {
namespace {

void FillTimings(const MetricValues& values, stelepb::TimingReport* report) {
  report->set_wal_sync_us(absl::ToInt64Microseconds(values.timings.wal_sync));
  report->set_wal_pending_us(absl::ToInt64Microseconds(values.wal_pending));
  report->set_apply_stall_us(absl::ToInt64Microseconds(values.timings.apply_stall));
  report->set_flush_stall_us(absl::ToInt64Microseconds(values.timings.flush_stall));
  report->set_cpu_wait_percent(static_cast<int>(100 * values.timings.cpu_wait));
  report->set_cpu_use_percent(static_cast<int>(100 * values.timings.cpu_use));
  report->set_write_delay_us(1000 * values.watch->write_delay_ms);
  for (const auto& [peer, time] : values.timings.round_trips) {
    stelepb::TimingReport::RoundTrip* trip = report->add_round_trips();
    trip->set_member_id(peer);
    trip->set_time_us(absl::ToInt64Microseconds(time));
  }
}

}  // namespace

void FillReport(const MetricValues& values, stelepb::ReportResponse* report) {
  const auto as_signed = [](std::uint64_t number) { return static_cast<std::int64_t>(number); };
  const auto unix_ms = [](absl::Time time) {
    return time == absl::InfiniteFuture() ? 0 : absl::ToUnixMillis(time);
  };
  report->set_version(ReleaseVersion());
  report->set_upgrade(values.is_finalized ? stelepb::ReportResponse::FINALIZED
                                          : stelepb::ReportResponse::REVERSIBLE);
  report->set_allowed_rule(values.allowed_rule);
  report->set_leader(values.node.leader_id);
  report->set_is_learner(values.node.is_learner);
  report->set_commit_index(values.commit_index);
  report->set_applied_index(values.node.applied_index);
  for (const PeerValues& peer : values.peers) {
    if (peer.connected) report->add_connected_peers(peer.member_id);
    if (peer.dial_error.empty()) continue;
    stelepb::ReportResponse::FailedDial* const failed = report->add_failed_dials();
    failed->set_member_id(peer.member_id);
    failed->set_error(peer.dial_error);
  }
  report->set_store_bytes(as_signed(values.node.bytes_on_disk));
  report->set_store_bytes_in_use(as_signed(values.node.bytes_in_use));
  report->set_quota_bytes(values.quota_bytes);
  report->set_key_count(as_signed(values.node.keys_estimate));
  report->set_compact_revision(std::max<std::int64_t>(values.compact_revision, 0));
  report->set_disk_level(static_cast<stelepb::ReportResponse::DiskLevel>(values.disk_level));
  report->set_disk_shortage(
      static_cast<stelepb::ReportResponse::DiskShortage>(values.disk_shortage));
  report->set_disk_free_bytes(as_signed(values.disk_free_bytes));
  report->set_out_of_service(OutageText(values.service.outage));
  report->set_does_not_count(!values.service.counts() || values.service.writes != Writes::kWork);
  report->set_unconfirmed_checks(values.unconfirmed_checks);
  for (const std::string& task : values.failing_tasks) report->add_failing_tasks(task);
  for (const std::string& budget : values.full_budgets) report->add_full_budgets(budget);
  report->set_in_quarantine(values.in_repair);
  report->set_history_conflicts(as_signed(values.history_conflicts));
  report->set_set_aside_directories(as_signed(values.set_aside_directories));
  report->set_client_certificate_end_ms(unix_ms(values.client_certificate_end));
  report->set_peer_certificate_end_ms(unix_ms(values.peer_certificate_end));
  for (const std::string& text : values.peer_complaints) report->add_peer_complaints(text);
  report->set_client_connections(as_signed(values.client_connections));
  report->set_watchers(values.watch->watchers);
  report->set_slow_watchers(values.watch->slow_watchers);
  FillTimings(values, report->mutable_timings());
  values.report_features(report);
}

}  // namespace stele::server
