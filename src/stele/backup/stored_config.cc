#include "src/stele/backup/stored_config.h"

#include "src/archive/location.h"

namespace stele::backup {

absl::StatusOr<StoredConfig> ReadStoredConfig(const client::Caller& caller) {
  const absl::StatusOr<stelepb::ListSettingsResponse> listed =
      client::ListSettings(caller, "backup/");
  if (!listed.ok()) return ExplainOldServer(listed.status());
  StoredConfig stored;
  for (const stelepb::Setting& setting : listed->settings()) {
    if (setting.name() == archive::kConfigSetting) {
      stored.config.emplace().ParseFromString(setting.value());
      stored.version = setting.version();
    }
    if (setting.name() == archive::kProgressSetting) {
      stored.progress.ParseFromString(setting.value());
    }
  }
  return stored;
}

absl::Status ExplainOldServer(const absl::Status& status) {
  if (!absl::IsUnimplemented(status)) return status;
  return absl::FailedPreconditionError(
      "continuous backup needs Stele 0.3.0 or later on every member; until then use `stele "
      "snapshot "
      "save`");
}

}  // namespace stele::backup
