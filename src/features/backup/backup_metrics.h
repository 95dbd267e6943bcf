// The metrics of continuous backup.
#pragma once

#include "proto/stele.pb.h"
#include "src/server/monitoring/families.h"

namespace stele::server {

// All are 0 while backup is off.
void AddBackupMetrics(const stelepb::BackupReport& report, Families* families);

}  // namespace stele::server
