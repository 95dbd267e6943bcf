// Imports the data directory of a stopped etcd member, together with the other members of its
// cluster, before the Node starts (docs/internals/etcd_import.md).
//
// Both functions block. They call `give_up` while they work or wait, and return kCancelled when it
// says so.
#pragma once

#include <functional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/rpc/call.h"
#include "src/server/runtime/host.h"
#include "src/storage/file_system.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct EtcdPaths;

// What an import needs from the starting process.
struct ImportingProcess {
  using Work = absl::FunctionRef<absl::Status(const PeerDialer& dialer)>;

  Host* host;
  storage::StateMachineOptions store_options;
  // Serves `methods` on the peer port, with the member's TLS, until `work` has returned.
  std::function<absl::Status(const MethodTable* methods, Work work)> while_serving;
  std::function<bool()> give_up;
};

// DataDir::Open then puts the data in place. REQUIRES: the EtcdOrigin of `paths` is held.
absl::Status ImportEtcdData(const Options& options, const EtcdPaths& paths,
                            const ImportingProcess& process);

// Returns when no etcd of this cluster responds at the peer URLs in the boot record of
// `member_dir`.
absl::Status AwaitEtcdStopped(const Options& options, storage::FileSystem* fs,
                              const std::string& member_dir, const PeerDialer& dialer,
                              const std::function<bool()>& give_up);

}  // namespace stele::server
