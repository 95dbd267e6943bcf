// How a feature takes part in the life of a member. The kernel includes no feature, and calls them
// only through this class. src/features/features.cc lists them.
//
// Every hook is optional. They are listed in the order in which a process first calls them, and
// each is called for all features in the order of that list. Unless its comment names another
// thread, a hook runs on the main thread and may block.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "proto/stele.pb.h"
#include "src/server/flags/flag_row.h"
#include "src/server/front/http_routes.h"
#include "src/server/member/member.h"
#include "src/server/monitoring/families.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// What the process offers before it has a member.
struct Starting {
  using Work = absl::FunctionRef<absl::Status(const PeerDialer& dialer)>;

  Host* host;
  storage::FileSystem* files;
  // Call it repeatedly during each wait, and return kCancelled when it returns true. `advances`
  // means that the activity makes progress, so that a service manager should allow it more time.
  std::function<bool(std::string_view activity, bool advances)> is_stop_asked;
  // Whether the addresses in the options are free.
  std::function<absl::Status(const Options&)> check_addresses;
  // Serves `methods` on the peer port, with the member's TLS, until `work` has returned.
  std::function<absl::Status(const Common&, const MethodTable* methods, Work work)> while_serving;
  HttpRoutes* no_routes;  // for a port that serves no HTTP
};

// What the process has once the data directory is locked. All of it outlives the features.
struct Opened {
  const Options& options;
  storage::FileSystem* files;
  const DataDir& data_dir;
  const PeerDialer& dialer;
  // Ends the connections that are not protected by managed TLS, and accepts no more of them.
  std::function<void()> close_former_transport;
};

class Feature {
 public:
  virtual ~Feature() = default;

  // Rows with the target InValues() need no field in Options. Read them with flag_value.h.
  virtual FlagGroup Flags() const { return {}; }

  // The start. An error ends it, and is one line that names the flag or the path, and the cause.
  virtual absl::Status PrepareData(Options* /*options*/, const Starting& /*process*/) { return {}; }
  // The options are final afterwards.
  virtual absl::Status Configure(Options* /*options*/, const Starting& /*process*/) { return {}; }
  virtual absl::Status OnOpened(const Opened& /*opened*/,
                                const std::function<bool()>& /*give_up*/) {
    return {};
  }
  // The member has recovered its data, and Raft does not run yet.
  virtual absl::Status Attach(Member* /*member*/) { return {}; }
  // May replace what the handlers of requests use.
  virtual void Connect(ClientPorts* /*ports*/) {}
  virtual void OnRaftRuns() {}
  // The member has caught up, and serves no clients yet. After an error, all features are prepared
  // again, unless it IsFinal.
  virtual absl::Status Prepare() { return {}; }
  virtual bool IsFinal(const absl::Status& /*error*/) const { return false; }
  // The client ports are about to open.
  virtual absl::Status Serve() { return {}; }

  // On the apply thread, before watches hear of the same change. These must not block.
  virtual void OnApplied(const storage::ApplyOutput& /*output*/) {}
  virtual void OnStoreReplaced() {}
  virtual void OnSettingsChanged() {}  // also after OnStoreReplaced
  // On the peer loop, from OnRaftRuns on. It must not block.
  virtual void EverySecond() {}

  // On any thread, for `stele status` and for /metrics. `report` has the parts of all features.
  // `hides_names`: the reader may not see the names of key prefixes and users.
  virtual void Report(stelepb::ReportResponse* /*report*/) const {}
  virtual void AddMetrics(const stelepb::ReportResponse& /*report*/, bool /*hides_names*/,
                          Families* /*families*/) const {}

  // The stop. A signal has asked for it, and the member still serves.
  virtual void OnStopAsked() {}
  // Raft still runs during both. Stop comes before leadership is handed over, and OnDrained after
  // the last client has gone. The feature's threads must have ended by then.
  virtual void Stop() {}
  virtual void OnDrained() {}

  // The cluster has removed the member. Attach may not have been called.
  virtual bool MayReturn(const Common& /*common*/, const std::function<bool()>& /*give_up*/) {
    return true;
  }
  // It will not return. A result replaces the message with which the process exits.
  virtual std::optional<std::string> OnRemovedForGood() { return std::nullopt; }
  // Whether this error of the start means the same, which gives the exit code of a removal.
  virtual bool IsRemoval(const absl::Status& /*error*/) const { return false; }
};

using Features = std::vector<std::unique_ptr<Feature>>;

// The features of this program. The kernel does not define it.
Features MakeFeatures();

// Makes their flags known. REQUIRES: no flag was parsed yet, or an earlier call has done the same.
void AddFlagsOf(const Features& features);

}  // namespace stele::server
