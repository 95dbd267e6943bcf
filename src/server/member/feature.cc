#include "src/server/member/feature.h"

#include <utility>

#include "src/server/flags/flag_table.h"

namespace stele::server {

void AddFlagsOf(const Features& features) {
  std::vector<FlagGroup> groups;
  for (const std::unique_ptr<Feature>& feature : features) {
    if (FlagGroup group = feature->Flags(); !group.rows.empty()) groups.push_back(std::move(group));
  }
  AddFeatureFlags(std::move(groups));
}

}  // namespace stele::server
