// The settings of continuous backup, as a view has them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "proto/archive.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct BackupSettings {
  static BackupSettings Of(const storage::ReadView& view);

  // An error or a problem of the backup, as the log and the status show it.
  std::string LogText(const std::string& text) const;

  std::optional<stelepb::BackupConfig> config;  // none: backup is off
  std::uint64_t config_version = 0;
  stelepb::BackupProgress progress;
  std::uint64_t progress_version = 0;
  bool is_progress_current = false;  // not of another cluster, URL or key
  stelepb::BackupRestored restored;
  bool is_newly_restored = false;  // `restored` is newer than `progress`
};

}  // namespace stele::server
