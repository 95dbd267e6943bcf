#include "src/features/backup/backup_metrics.h"

#include <cstdint>

namespace stele::server {

void AddBackupMetrics(const stelepb::BackupReport& report, Families* families) {
  const auto seconds = [](std::int64_t ms) { return static_cast<double>(ms) / 1000; };
  families->Gauge("stele_backup_interval_seconds", "The upload interval; 0 if backup is off.",
                  seconds(report.interval_ms()));
  families->Gauge("stele_backup_lag_seconds",
                  "On the leader: the archive may lack the writes of so many seconds.",
                  seconds(report.lag_ms()));
  families->Gauge("stele_backup_oldest_timestamp_seconds", "The oldest time that can be restored.",
                  seconds(report.oldest_time_ms()));
  families->Gauge("stele_backup_gaps",
                  "Periods within the archive's time span that cannot be restored.", report.gaps());
  families->Gauge("stele_backup_proven_timestamp_seconds",
                  "When the cluster last restored its archive as a test.",
                  seconds(report.proven_time_ms()));
  families->Gauge("stele_backup_problems",
                  "Problems of the backup that this member reports, apart from the lag.",
                  std::int64_t{report.problems_size()});
  families->Counter("stele_backup_failures_total", "Failed attempts to update the archive.",
                    report.failures());
}

}  // namespace stele::server
