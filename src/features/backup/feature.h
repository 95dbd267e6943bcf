// Continuous backup, and reads of history from its archive (docs/internals/archive.md).
#pragma once

#include <memory>

#include "src/features/backup/backup_member.h"
#include "src/server/member/feature.h"

namespace stele::server {

std::unique_ptr<Feature> MakeBackupFeature(OpenLocation open_location = archive::OpenLocation);

}  // namespace stele::server
