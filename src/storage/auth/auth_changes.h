// Compares two states of users and roles. Pure.
#pragma once

#include "src/storage/auth/auth_state.h"

namespace stele::storage {

// Whether the revision has risen by more than the differences explain. Each change raises it by
// one, so the rest may be passwords that a copy without hashes does not show.
bool HasUnseenChanges(const AuthState& before, const AuthState& after);

}  // namespace stele::storage
