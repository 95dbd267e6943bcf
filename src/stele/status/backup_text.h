// The state of continuous backup, for `stele status`, `stele backup` and the console. Pure.
#pragma once

#include <optional>
#include <string>

#include "nlohmann/json_fwd.hpp"
#include "src/stele/status/survey.h"

namespace stele::status {

// The leader's report if it answers, else another member's. It has the problems of all members,
// each with the member's name. None if backup is off.
std::optional<stelepb::BackupReport> BackupOf(const Survey& survey);

// The restorable interval and the lag, with a line end.
std::string BackupLine(const stelepb::BackupReport& report);
nlohmann::json BackupJson(const stelepb::BackupReport& report);

// Empty while the archive keeps up. A single failed request is no problem.
std::string BackupProblem(const stelepb::BackupReport& report);

}  // namespace stele::status
