// The fleet's part of `stele status`. It never changes the verdict about the store.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "src/base/status/verdict.h"
#include "src/stele/status/survey.h"

namespace stele::status {

struct FleetSection {
  std::int64_t hosts = 0;
  std::int64_t hosts_up = 0;
  std::int64_t jobs = 0;
  std::vector<Finding> findings = {};  // problems first
  absl::Status error = {};             // why nothing is known

  std::int64_t problems() const;
};

// Returns nothing if the store has no fleet.
using ReadFleet = std::optional<FleetSection> (*)(client::Client& client);

// What follows the store's verdict on the first line; empty without problems.
std::string FleetHeadline(const FleetSection& fleet);
std::string FleetText(const FleetSection& fleet);
nlohmann::json FleetJson(const FleetSection& fleet);

}  // namespace stele::status
