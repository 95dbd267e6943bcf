// Compares two states of users and roles, between which nothing was seen. Each change raises the
// auth revision by one, so that tells how much can have happened. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/storage/auth/auth_state.h"

namespace stele::storage {

// By how much more the revision has risen than the differences explain. Those changes may be
// passwords that a copy without hashes does not show.
std::uint64_t UnseenChanges(const AuthState& before, const AuthState& after);

// The users whose roles or hash differ, and for which the revision leaves room to have been deleted
// and added again. `earlier_unseen` are the unseen changes since `before` got its hashes. With
// `has_hashes`, the hashes of `after` are current.
std::vector<std::string> UsersMaybeReplaced(const AuthState& before, const AuthState& after,
                                            bool has_hashes, std::uint64_t earlier_unseen);

}  // namespace stele::storage
