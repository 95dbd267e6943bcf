#include "src/features/backup/backup_settings.h"

#include <algorithm>

#include "src/base/backup_url.h"
#include "src/base/pki/client_files.h"
#include "src/base/text/printable.h"
#include "src/features/backup/archive/uploader.h"

namespace stele::server {

BackupSettings BackupSettings::Of(const storage::ReadView& view) {
  BackupSettings settings;
  for (const stelepb::Setting& setting : view.Settings("backup/")) {
    if (setting.name() == archive::kProgressSetting) {
      if (!settings.progress.ParseFromString(setting.value())) settings.progress.Clear();
      settings.progress_version = setting.version();
    } else if (setting.name() == archive::kRestoredSetting) {  // listed after the progress
      settings.is_newly_restored = settings.restored.ParseFromString(setting.value()) &&
                                   setting.version() >= settings.progress_version;
    } else if (setting.name() == archive::kConfigSetting) {
      stelepb::BackupConfig& config = settings.config.emplace();
      // An empty URL is reported as the backup's error.
      if (!config.ParseFromString(setting.value())) config.Clear();
      config.set_interval_ms(std::clamp<std::int64_t>(config.interval_ms(), 100, 86'400'000));
      if (config.keep_ms() <= 0) config.set_keep_ms(INT64_MAX);
      settings.config_version = setting.version();
    }
  }
  settings.is_progress_current =
      settings.config && archive::IsCurrent(settings.progress, *settings.config, view.history_id());
  return settings;
}

std::string BackupSettings::LogText(const std::string& text) const {
  return text::Printable(config ? WithBackupUrl(text, pki::ShellWord(config->url())) : text);
}

}  // namespace stele::server
