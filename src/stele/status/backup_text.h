// The state of continuous backup, for `stele status`, `stele backup` and the console. Pure.
#pragma once

#include <string>

#include "nlohmann/json_fwd.hpp"
#include "src/base/status/backup_findings.h"

namespace stele::status {

// The restorable interval and the lag, with a line end.
std::string BackupLine(const stelepb::BackupReport& report);
nlohmann::json BackupJson(const stelepb::BackupReport& report);

}  // namespace stele::status
