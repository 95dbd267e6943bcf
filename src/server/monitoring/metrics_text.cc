#include "src/server/monitoring/metrics_text.h"

#include "fmt/format.h"
#include "src/base/version.h"
#include "src/server/api/maintenance.h"
#include "src/server/metrics/etcd_features.h"
#include "src/server/monitoring/call_metrics.h"
#include "src/server/monitoring/families.h"
#include "src/server/monitoring/finding_metrics.h"
#include "src/server/monitoring/member_report.h"
#include "src/server/monitoring/process_metrics.h"
#include "src/server/monitoring/request_metrics.h"

namespace stele::server {
namespace {

using prometheus::MetricType;

std::string Hex(std::uint64_t id) { return fmt::format("{:x}", id); }

void AddServer(const MetricValues& values, Families* families) {
  families->Gauge("etcd_server_has_leader", "Whether a leader is known.",
                  values.node.leader_id != 0 ? 1 : 0);
  families->Gauge("etcd_server_is_leader", "Whether this member is the leader.",
                  values.is_leader ? 1 : 0);
  families->Gauge("etcd_server_is_learner", "Whether this member is a learner.",
                  values.node.is_learner ? 1 : 0);
  families->Counter("etcd_server_leader_changes_seen_total", "Leaders seen.",
                    values.leader_changes);
  families->Gauge("etcd_server_proposals_committed_total", "The commit index.",
                  values.commit_index);
  families->Gauge("etcd_server_proposals_applied_total", "The applied index.",
                  values.node.applied_index);
  families->Gauge("etcd_server_proposals_pending", "Pending proposals.", values.proposals_pending);
  families->Counter("etcd_server_proposals_failed_total",
                    "Proposals that were rejected or timed out.", values.proposals_failed);
  families->Gauge("etcd_server_quota_backend_bytes", "The quota.", values.quota_bytes);
  families->Gauge("etcd_server_version", "The etcd release whose API is served.", 1,
                  {{"server_version", kApiVersion}});
  families->Gauge("etcd_cluster_version", "The etcd release whose API the cluster serves.", 1,
                  {{"cluster_version", kApiMinorVersion}});
  families->Gauge("etcd_server_id", "This member.", 1,
                  {{"server_id", fmt::format("{:x}", values.node.member_id)}});
  families->Begin(MetricType::Gauge, "etcd_server_feature_enabled",
                  "Whether Stele behaves as etcd does with this feature gate on.");
  for (const EtcdFeature& feature : kEtcdFeatures) {
    families->Sample(feature.always || values.enabled_gates.contains(feature.name) ? 1 : 0,
                     {{"name", std::string(feature.name)}, {"stage", std::string(feature.stage)}});
  }
}

// Only of what has been asked, as with etcd.
void AddHealthChecks(const HealthMeters& meters, Families* families) {
  const auto family = [&](MetricType type, const char* name, const char* help, auto add) {
    families->Begin(type, name, help);
    for (std::size_t i = 0; i < kHealthChecks.size(); ++i) {
      const HealthMeters::Check& check = meters.checks[i];
      if (check.succeeded.value() + check.failed.value() == 0) continue;
      add(check, Families::Labels{{"type", std::string(kHealthChecks[i].type)},
                                  {"name", std::string(kHealthChecks[i].name)}});
    }
  };
  family(MetricType::Gauge, "etcd_server_healthcheck",
         "Whether the last run of a health check succeeded.",
         [&](const HealthMeters::Check& check, Families::Labels labels) {
           families->Sample(check.well ? 1 : 0, std::move(labels));
         });
  family(MetricType::Counter, "etcd_server_healthchecks_total", "Health checks by their outcome.",
         [&](const HealthMeters::Check& check, const Families::Labels& labels) {
           for (const auto& [status, counter] :
                {std::pair{"success", &check.succeeded}, std::pair{"error", &check.failed}}) {
             Families::Labels all = labels;
             all.push_back({"status", status});
             families->Sample(static_cast<double>(counter->value()), std::move(all));
           }
         });
}

void AddProposals(const MetricValues& values, Families* families) {
  families->Counter("etcd_server_health_success", "Successful health checks.",
                    values.health->succeeded.value());
  families->Counter("etcd_server_health_failures", "Failed health checks.",
                    values.health->failed.value());
  AddHealthChecks(*values.health, families);
  families->Counter("etcd_server_heartbeat_send_failures_total",
                    "Leader heartbeats that were late by more than the heartbeat interval.",
                    values.raft->late_ticks.value());
  families->Gauge("stele_wal_sync_pending_seconds", "Age of the WAL write or sync in progress.",
                  absl::ToDoubleSeconds(values.wal_pending));
  families->Gauge("stele_wal_unsynced_bytes", "Bytes of log entries that the WAL has not synced.",
                  values.raft->unsynced_bytes.load());
  families->Counter("stele_slow_disk_handovers_total",
                    "Leadership transfers that this member began because its disk did not keep up.",
                    values.raft->slow_disk_handovers.value());
  families->Counter("etcd_server_read_indexes_failed_total", "Linearizable reads that timed out.",
                    values.reads_failed);
  families->Counter("etcd_server_slow_read_indexes_total",
                    "Read index requests that had to be retried.", values.slow_read_rounds);
  families->Counter("etcd_server_slow_apply_total",
                    "Batches that took --warning-apply-duration or longer to apply.",
                    values.apply->slow_batches.value());
  families->Counter("etcd_server_learner_promote_successes",
                    "Successful learner promotions while this member is the leader.",
                    values.promotions.succeeded);
  families->Begin(MetricType::Counter, "etcd_server_learner_promote_failures",
                  "Failed learner promotions while this member is the leader.");
  for (const auto& [reason, count] : values.promotions.failed) {
    families->Sample(static_cast<double>(count), {{"Reason", reason}});
  }
  // Timing every entry would cost more than applying a put, so there is one series, of batches.
  families->Begin(MetricType::Histogram, "etcd_server_apply_duration_seconds",
                  "Duration of applying one batch of entries.");
  families->Sample(values.apply->apply_seconds.Read(),
                   {{"op", "Batch"}, {"success", "true"}, {"version", "v3"}});
  families->Gauge("etcd_server_snapshot_apply_in_progress_total",
                  "Whether a snapshot is being installed.",
                  values.apply->installing.load() ? 1 : 0);
}

void AddStore(const MetricValues& values, Families* families) {
  families->Gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes of the store on disk.",
                  values.node.bytes_on_disk);
  families->Gauge("etcd_debugging_mvcc_db_total_size_in_bytes", "Bytes of the store on disk.",
                  values.node.bytes_on_disk);
  families->Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes that count against the quota.",
                  values.node.bytes_in_use);
  families->Gauge("etcd_debugging_mvcc_keys_total", "Live keys.", values.node.keys_estimate);
  families->Gauge("etcd_debugging_mvcc_current_revision", "The current revision.",
                  values.current_revision);
  families->Gauge("etcd_debugging_mvcc_compact_revision", "The compact revision.",
                  values.compact_revision);
  families->Gauge("etcd_debugging_auth_revision", "The revision of users and roles.",
                  values.auth_revision);
  const auto twice = [&](const char* name, const char* help, std::uint64_t value) {
    families->Counter(fmt::format("etcd_mvcc_{}", name), help, value);
    families->Counter(fmt::format("etcd_debugging_mvcc_{}", name), help, value);
  };
  twice("delete_total", "Deletes.", values.apply->deletes.value());
  twice("put_total", "Puts.", values.apply->puts.value());
  twice("range_total", "Ranges.", values.apply->ranges.value() + values.api->ranges.value());
  twice("txn_total", "Transactions of more than one operation.",
        values.apply->txns.value() + values.api->read_only_txns.value());
  families->Gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values put.",
                  values.apply->put_bytes.value());
  families->Histogram("etcd_mvcc_hash_duration_seconds", "Duration of Hash.",
                      values.api->hash_seconds.Read());
  families->Histogram("etcd_mvcc_hash_rev_duration_seconds", "Duration of HashKV.",
                      values.api->hash_kv_seconds.Read());
  families->Histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
                      "Duration of one compaction step.",
                      values.apply->compaction_step_milliseconds.Read());
  families->Histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                      "Total duration of a compaction.",
                      values.apply->compaction_milliseconds.Read());
  families->Counter("etcd_debugging_mvcc_db_compaction_keys_total",
                    "Versions of keys that compactions have removed.", values.compacted_versions);
  families->Gauge("etcd_debugging_mvcc_db_compaction_last",
                  "Unix time at which the last compaction finished; 0 after a start.",
                  values.apply->compacted_at_unix_seconds.load());
}

void AddWatches(const MetricValues& values, Families* families) {
  const WatchCounters& watch = *values.watch;
  families->Gauge("etcd_debugging_mvcc_watcher_total", "Watchers.", watch.watchers.load());
  families->Gauge("etcd_debugging_mvcc_slow_watcher_total",
                  "Watchers that are catching up from history.", watch.slow_watchers.load());
  families->Gauge("etcd_debugging_mvcc_watch_stream_total", "Watch streams.", watch.streams.load());
  families->Gauge("etcd_debugging_mvcc_pending_events_total",
                  "Events that were applied and not yet sent to watchers.",
                  watch.pending_events.load());
  families->Counter("etcd_debugging_mvcc_events_total", "Events sent.", watch.events_sent.load());
  const auto send_loop = [families](const char* name, const char* help, const Histogram& seconds) {
    families->Histogram(fmt::format("etcd_debugging_server_watch_send_loop_{}_seconds", name), help,
                        seconds.Read());
  };
  send_loop("watch_stream_duration", "Duration of one pass that sends events to watchers.",
            watch.event_pass_seconds);
  send_loop("watch_stream_duration_per_event", "Duration of such a pass for each event it sent.",
            watch.event_seconds);
  send_loop("control_stream_duration", "Duration of sending a watch response without events.",
            watch.control_seconds);
  send_loop("progress_duration", "Duration of one pass that sends progress notifications.",
            watch.progress_seconds);
}

void AddLeases(const MetricValues& values, Families* families) {
  families->Counter("etcd_debugging_lease_granted_total", "Leases granted.",
                    values.apply->leases_granted.value());
  families->Counter("etcd_debugging_lease_renewed_total", "Lease renewals served as the leader.",
                    values.lease_renewals);
  families->Counter("etcd_debugging_lease_revoked_total", "Leases revoked.",
                    values.apply->leases_revoked.value());
  families->Counter("etcd_debugging_server_lease_expired_total", "Leases that expired.",
                    values.apply->leases_expired.value());
  families->Histogram("etcd_debugging_lease_ttl_total", "TTLs of granted leases in seconds.",
                      values.apply->ttl_seconds.Read());
}

void AddDisk(const MetricValues& values, Families* families) {
  families->Histogram("etcd_disk_wal_write_duration_seconds", "Duration of a WAL write.",
                      values.raft->write_seconds.Read());
  families->Histogram("etcd_disk_wal_fsync_duration_seconds", "Duration of a WAL sync.",
                      values.raft->sync_seconds.Read());
  families->Gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the WAL.",
                  values.raft->log_bytes.value());
  families->Histogram("etcd_disk_backend_commit_duration_seconds",
                      "Duration of applying one batch of entries to the store.",
                      values.apply->apply_seconds.Read());
  families->Histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of Defragment.",
                      values.api->defragment_seconds.Read());
  families->Histogram("etcd_disk_backend_snapshot_duration_seconds",
                      "Duration of creating the checkpoint for a backup.",
                      values.api->backup_seconds.Read());
  HistogramReading received = Histogram(kTransferSeconds).Read();
  for (const PeerValues& peer : values.peers) received.Add(peer.snapshots_received.seconds);
  families->Histogram("etcd_snap_db_save_total_duration_seconds",
                      "Duration of receiving a snapshot and saving it to disk.", received);
  families->Histogram("etcd_snap_db_fsync_duration_seconds",
                      "Duration of making a received snapshot durable.",
                      values.snapshots.sync_seconds);
  families->Histogram("etcd_debugging_snap_save_total_duration_seconds",
                      "Duration of making a snapshot for another member.",
                      values.snapshots.save_seconds);
  families->Gauge("etcd_disk_defrag_inflight", "Defragmentations in flight.",
                  values.api->defragments_begun.value() - values.api->defragments_ended.value());
}

// `label`: what the other member is to the transfer, To or From.
void AddSnapshots(const MetricValues& values, const std::string& verb, const char* label,
                  TransferValues PeerValues::*direction, Families* families) {
  const auto family = [&](MetricType type, const char* name, const std::string& help, auto value) {
    families->Begin(type, fmt::format("etcd_network_snapshot_{}_{}", verb, name), help);
    for (const PeerValues& peer : values.peers) {
      families->Sample(value(peer.*direction), {{label, Hex(peer.member_id)}});
    }
  };
  family(MetricType::Gauge, "inflights_total", "Snapshot transfers in flight.",
         [](const TransferValues& of) { return static_cast<double>(of.under_way); });
  family(MetricType::Counter, "success", "Successful snapshot transfers.",
         [](const TransferValues& of) { return static_cast<double>(of.succeeded); });
  family(MetricType::Counter, "failures", "Failed snapshot transfers.",
         [](const TransferValues& of) { return static_cast<double>(of.failed); });
  family(MetricType::Histogram, "total_duration_seconds", "Duration of a snapshot transfer.",
         [](const TransferValues& of) { return of.seconds; });
}

void AddPeers(const MetricValues& values, Families* families) {
  const std::string self = Hex(values.node.member_id);
  const auto family = [&](MetricType type, const char* name, const char* help, auto add) {
    families->Begin(type, name, help);
    for (const PeerValues& peer : values.peers) add(peer, Hex(peer.member_id));
  };
  family(MetricType::Gauge, "etcd_network_known_peers", "Known peers.",
         [&](const PeerValues&, const std::string& id) {
           families->Sample(1, {{"Local", self}, {"Remote", id}});
         });
  families->Sample(1, {{"Local", self}, {"Remote", self}});
  family(MetricType::Gauge, "etcd_network_active_peers", "Peers with an active connection.",
         [&](const PeerValues& peer, const std::string& id) {
           families->Sample(peer.connected ? 1 : 0, {{"Local", self}, {"Remote", id}});
         });
  family(
      MetricType::Counter, "etcd_network_disconnected_peers_total",
      "Peer connections that were lost.", [&](const PeerValues& peer, const std::string& id) {
        families->Sample(static_cast<double>(peer.disconnects), {{"Local", self}, {"Remote", id}});
      });
  family(MetricType::Counter, "etcd_network_peer_sent_bytes_total", "Bytes sent to members.",
         [&](const PeerValues& peer, const std::string& id) {
           families->Sample(static_cast<double>(peer.sent_bytes), {{"To", id}});
         });
  family(MetricType::Counter, "etcd_network_peer_sent_failures_total",
         "Messages that could not be sent to members.",
         [&](const PeerValues& peer, const std::string& id) {
           families->Sample(static_cast<double>(peer.sent_failures), {{"To", id}});
         });
  family(MetricType::Counter, "etcd_network_peer_received_bytes_total",
         "Bytes received from members.", [&](const PeerValues& peer, const std::string& id) {
           families->Sample(static_cast<double>(peer.received_bytes), {{"From", id}});
         });
  family(MetricType::Histogram, "etcd_network_peer_round_trip_time_seconds",
         "Round-trip time to a peer.", [&](const PeerValues& peer, const std::string& id) {
           families->Sample(peer.round_trip_seconds, {{"To", id}});
         });
  AddSnapshots(values, "send", "To", &PeerValues::snapshots_sent, families);
  AddSnapshots(values, "receive", "From", &PeerValues::snapshots_received, families);
}

void AddAlarms(const MetricValues& values, Families* families) {
  std::size_t of_space = 0;
  families->Begin(MetricType::Gauge, "etcd_debugging_server_alarms",
                  "1 for each active alarm of a member of the cluster.");
  for (const etcdserverpb::AlarmMember& alarm : values.alarms) {
    if (alarm.alarm() == etcdserverpb::NOSPACE) ++of_space;
    // A client may raise an alarm of any number.
    const std::string& name = etcdserverpb::AlarmType_Name(alarm.alarm());
    families->Sample(1, {{"alarm_type", name.empty() ? std::to_string(alarm.alarm()) : name},
                         {"server_id", Hex(alarm.memberid())}});
  }
  families->Gauge("stele_alarms", "Active alarms in the cluster.", of_space,
                  {{"alarm", "NOSPACE"}});
  families->Sample(static_cast<double>(values.alarms.size() - of_space), {{"alarm", "CORRUPT"}});
}

void AddOwn(const MetricValues& values, Families* families) {
  families->Gauge("stele_upgrade_finalized", "0 from an upgrade until `stele cluster finalize`.",
                  values.is_finalized ? 1 : 0);
  families->Gauge("stele_build_info", "This build.", 1, {{"version", ReleaseVersion()}});
  families->Gauge("stele_client_connections", "Open client connections.",
                  values.client_connections);
  families->Gauge("stele_large_answer_bytes",
                  "Bytes of large responses and watch history that clients have not read.",
                  values.answer_bytes);
  families->Begin(MetricType::Counter, "stele_limit_hits_total",
                  "Times that clients reached a limit; see docs/limits.md.");
  for (std::size_t i = 0; i < kLimits; ++i) {
    const auto limit = static_cast<Limit>(i);
    families->Sample(static_cast<double>(values.limit_hits->value(limit)),
                     {{"limit", std::string(NameOf(limit))}});
  }
  families->Gauge("stele_raft_inbox_inputs", "Inputs queued for the Raft thread.",
                  values.raft_inbox);
  families->Gauge("stele_apply_inbox_inputs", "Inputs queued for the apply thread.",
                  values.apply_inbox);
  families->Histogram("stele_raft_inputs_per_pass",
                      "Inputs processed in one iteration of the Raft loop.",
                      values.raft->inputs_per_pass.Read());
  families->Histogram("stele_log_entries_per_sync", "Entries made durable by one sync.",
                      values.raft->entries_per_sync.Read());
  families->Histogram("stele_apply_entries_per_batch", "Entries applied in one batch.",
                      values.apply->entries_per_batch.Read());
  families->Gauge("stele_apply_lag_entries", "Entries committed and not yet applied.",
                  values.commit_index > values.node.applied_index
                      ? values.commit_index - values.node.applied_index
                      : 0);
  families->Gauge("stele_watch_lag_revisions",
                  "Lag of the slowest watcher that is catching up from history.",
                  values.watch->lag.load());
  families->Gauge("stele_compaction_running", "Whether superseded versions are being removed.",
                  values.apply->compacting.load() ? 1 : 0);
  families->Gauge("stele_disk_space_level", "0: enough, 1: short, 2: exhausted.",
                  values.disk_level);
  families->Gauge("stele_quarantine", "Whether this member is being repaired.",
                  values.in_repair ? 1 : 0);
  families->Gauge("stele_history_conflicts",
                  "Members that were rejected because of a conflicting history.",
                  static_cast<double>(values.history_conflicts));
  families->Gauge("stele_set_aside_directories",
                  "Directories of replaced data that are kept until the operator removes them.",
                  static_cast<double>(values.set_aside_directories));
  families->Counter("stele_state_checks_agreed_total",
                    "State checks in which this member agreed with the majority.",
                    values.state_checks_agreed);
  families->Counter("stele_audit_lines_lost_total", "Lines of the audit log that were not written.",
                    values.audit_lost);
  const auto seconds = [](absl::Time time) {
    return absl::ToDoubleSeconds(time - absl::UnixEpoch());
  };
  families->Gauge("stele_certificate_expiry_timestamp_seconds",
                  "Expiry of the port's certificate in Unix time; +Inf without a certificate.",
                  seconds(values.client_certificate_end), {{"port", "client"}});
  families->Sample(seconds(values.peer_certificate_end), {{"port", "peer"}});
  families->Counter("stele_scrub_rounds_total", "Completed scrubs of all files.",
                    values.scrub_rounds);
  families->Counter("stele_scrub_read_bytes_total", "Bytes read by scrubs.", values.scrub_bytes);
}

void AddTimings(const MetricValues& values, Families* families) {
  const Timings& timings = values.timings;
  families->Gauge("stele_wal_sync_recent_seconds", "A typical WAL write and sync of the last 10 s.",
                  absl::ToDoubleSeconds(timings.wal_sync));
  families->Gauge("stele_thread_cpu_wait_ratio",
                  "The largest share of the time that a request thread waits for a CPU.",
                  timings.cpu_wait);
  families->Gauge("stele_thread_cpu_use_ratio",
                  "The largest share of the time that a request thread runs.", timings.cpu_use);
  families->Gauge("stele_compaction_slowdown",
                  "How much compactions yield to requests, from 1 to 4.",
                  values.compaction_slowdown);
  families->Gauge("stele_watch_write_delay_seconds",
                  "How long writes wait so that watchers can keep up.",
                  static_cast<double>(values.watch->write_delay_ms) / 1000);
}

}  // namespace

std::string MetricsText(const MetricValues& values) {
  Families families;
  AddServer(values, &families);
  AddProposals(values, &families);
  AddRequestMetrics(*values.proposals, values.api->reads, &families);
  AddAlarms(values, &families);
  AddTimings(values, &families);
  AddStore(values, &families);
  AddWatches(values, &families);
  AddLeases(values, &families);
  AddDisk(values, &families);
  AddPeers(values, &families);
  AddOwn(values, &families);
  stelepb::ReportResponse report;
  FillReport(values, &report);
  values.add_of_features(report, values.hides_names, &families);
  AddFindingMetrics(values, report, &families);
  AddProcessMetrics(&families);
  AddCallMetrics(*values.methods, values.fronts, values.extensive, &families);
  return families.Text();
}

}  // namespace stele::server
