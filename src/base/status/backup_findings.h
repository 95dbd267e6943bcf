// What is wrong with continuous backup. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// The leader's report if it answers, else another member's. It has the problems of all members,
// each with the member's name. None if backup is off.
std::optional<stelepb::BackupReport> BackupOf(const Survey& survey);

std::string BackupLagText(const stelepb::BackupReport& report);
// Empty while the archive keeps up. A single failed request is no problem.
std::string BackupProblem(const stelepb::BackupReport& report);

std::vector<Finding> BackupFindings(const stelepb::BackupReport& report);

}  // namespace stele::status
