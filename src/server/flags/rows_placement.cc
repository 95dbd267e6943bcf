// The flags that say where a member stands among the others.
#include "src/server/flags/flag_table.h"

namespace stele::server {

FlagGroup PlacementFlags() {
  return FlagGroup{
      "Placement (in the environment only as STELE_*)",
      {
          Works("zone", FlagKind::kText, "", &Options::zone,
                "This member's failure domain. A spare in the same zone is the first choice to "
                "replace it."),
          Works("never-lead", FlagKind::kBool, "false", &Options::never_lead,
                "Hand leadership to another voter as soon as one has caught up."),
      },
  }
      .OnlySteleVariables();
}

}  // namespace stele::server
