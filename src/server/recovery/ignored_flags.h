// With data, the --initial-* flags are ignored, as in etcd. This warns if they do not fit.
#pragma once

#include "src/server/flags/options.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

void WarnOfIgnoredFlags(const Options& options, const DataOrigin& origin,
                        const PeerIdentity& identity, const storage::ReadView& view);

// Says that the data is that of `identity`, whereas the flags lead to `plan`.
absl::Status AnotherClusterError(const Options& options, const PeerIdentity& identity,
                                 const BootstrapPlan& plan);

}  // namespace stele::server
