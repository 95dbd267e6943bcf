#include "src/stele/status/fleet_section.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/stele/status/status_text.h"

namespace stele::status {
namespace {

const char* FleetHealthName(const FleetSection& fleet) {
  if (!fleet.error.ok()) return "unknown";
  return fleet.problems() == 0 ? "healthy" : "degraded";
}

}  // namespace

std::int64_t FleetSection::problems() const {
  return std::ranges::count_if(findings, &Finding::is_problem);
}

std::string FleetHeadline(const FleetSection& fleet) {
  return fleet.problems() == 0 ? "" : "; but the fleet has " + Counted(fleet.problems(), "problem");
}

std::string FleetText(const FleetSection& fleet) {
  constexpr std::int64_t kMaxShown = 20;
  std::string text = absl::StrCat("\nFleet: ", FleetHealthName(fleet), ", ");
  if (!fleet.error.ok()) return absl::StrCat(text, fleet.error.message(), "\n");
  const std::int64_t hidden = std::max<std::int64_t>(0, std::ssize(fleet.findings) - kMaxShown);
  absl::StrAppend(&text, fleet.hosts_up, " of ", Counted(fleet.hosts, "host"), " up, ",
                  Counted(fleet.jobs, "job"), "\n",
                  FindingsText({fleet.findings.begin(), fleet.findings.end() - hidden}));
  if (hidden > 0) absl::StrAppend(&text, "\nstele status -w json lists ", hidden, " more.\n");
  return text;
}

nlohmann::json FleetJson(const FleetSection& fleet) {
  if (!fleet.error.ok()) {
    return {{"health", FleetHealthName(fleet)}, {"error", std::string(fleet.error.message())}};
  }
  return {{"health", FleetHealthName(fleet)},
          {"hosts", fleet.hosts},
          {"hosts_up", fleet.hosts_up},
          {"jobs", fleet.jobs},
          {"findings", FindingsJson(fleet.findings)}};
}

}  // namespace stele::status
