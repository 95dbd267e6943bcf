// The parts of a running member that was started with --init or --join: the join port, and the
// thread that follows the cluster's CAs.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "src/features/pki/authority_sync.h"
#include "src/features/pki/join_service.h"
#include "src/server/flags/options.h"
#include "src/server/front/front.h"

namespace stele::server {

class JoinPort {
 public:
  // The pointers outlive this object.
  JoinPort(MemberPki* member, const BlockingReplica& replica, PeerNetwork* network)
      : host_(replica.host),
        member_(*member),
        sync_(member, replica, network),
        service_(member, replica) {}

  absl::Status Bind(const Options& options, HttpRoutes* no_routes);
  // Makes the cluster know its CAs, if it is new or restored. Can be repeated after an error.
  absl::Status Prepare(std::uint64_t cluster_id);
  absl::Status Serve();

 private:
  Host* const host_;
  MemberPki& member_;
  AuthoritySync sync_;
  JoinService service_;
  std::unique_ptr<Front> front_;
  std::unique_ptr<RepeatingTask> sync_thread_;
};

}  // namespace stele::server
