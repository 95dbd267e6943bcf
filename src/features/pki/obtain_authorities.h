// Settles whose CAs a member with --init or --join uses: new ones, those that a token leads to, or
// those that it has (docs/internals/starting.md).
#pragma once

#include "absl/status/status.h"
#include "proto/cluster.pb.h"
#include "src/features/pki/secure_start.h"
#include "src/server/start/used_directory.h"

namespace stele::server {

// May wait for other hosts or for a token. `state` has the member's address, and gets the CAs.
absl::Status ObtainAuthorities(const Options& options, const SecureStart& start,
                               UsedDirectory* directory, stelepb::Enrolment* state);

}  // namespace stele::server
