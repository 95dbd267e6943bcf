// The flags with which a member finds or starts its cluster by itself.
#pragma once

#include "src/server/flags/flag_row.h"

namespace stele::server {

FlagGroup JoinFlags();

}  // namespace stele::server
