// What follows for the mounts of one service from those of the others.
#pragma once

#include "src/fleet/compose/compose.h"
#include "src/fleet/compose/project.h"

namespace stele::fleet::compose {

// A service that mounts `./data` must see what another writes to `./data/db`. Each path is a volume
// of its own, so the service also gets a mount of the inner one. Call it before ShareMounts.
void NestRelativePaths(const Project& project, ComposeFile& file);

// Reads what is at the relative paths. Call it after ShareMounts.
void ReadRelativePaths(const Project& project, ComposeFile& file);

}  // namespace stele::fleet::compose
