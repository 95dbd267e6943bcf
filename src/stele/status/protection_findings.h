// What `stele status` says about a cluster that lacks the protection that --init asks for.
#pragma once

#include <vector>

#include "src/stele/status/verdict.h"

namespace stele::status {

// Sets `unadopted`, if a member reports missing protection.
void AddAdoption(const client::Caller& caller, Survey* survey);

std::vector<Finding> ProtectionFindings(const Survey& survey);

}  // namespace stele::status
