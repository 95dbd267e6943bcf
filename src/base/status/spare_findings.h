// What `stele status` says about spares, and about certificates that the cluster issues. Pure.
#pragma once

#include <vector>

#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// The leader's; null if the number of voters is not set, or the leader has not answered.
const stelepb::SpareReport* SparesOf(const Survey& survey);

std::vector<Finding> SpareFindings(const Survey& survey);
std::vector<Finding> IssuedCertificateFindings(const Survey& survey);

}  // namespace stele::status
