// The timeline of a key or a folder.
#pragma once

#include "src/stele/console/wire.h"

namespace stele::console {

// {key, is_prefix, page, shows_secrets} -> {changes, next_page, compact_revision, is_partial},
// newest first. A change is {key, diff, is_cut, type, revision, time_ms, user, cause, message,
// has_before}. Against etcd "is_partial" is set: there are only the versions of one key since its
// creation, with no time and no user.
Answer ReadHistory(const client::Caller& caller, Fields& fields);

}  // namespace stele::console
