#include "src/fleet/engine/settings.h"

#include "src/fleet/model/json_record.h"

namespace stele::fleet {

void EngineSettings::Register(cli::FlagSet& flags) {
  flags.Add("allow-volume", &allowed_volumes,
            "Let jobs use this external volume, or give it a driver: NAME or any; may be repeated");
}

absl::Status EngineSettings::Resolve(Host& host) const {
  host.reads_format = kRecordFormat;
  host.allows.volumes = allowed_volumes;
  return absl::OkStatus();
}

}  // namespace stele::fleet
