// Keeps the member's pki directory and the settings under pki/ in step, and on the leader moves a
// rotation of the CAs forward (docs/internals/joining.md).
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/base/pki/authorities.h"
#include "src/features/pki/member_pki.h"
#include "src/server/api/method_rows.h"
#include "src/server/peer/peer_network.h"
#include "src/server/replication/blocking_replica.h"

namespace stele::server {

// For the peer port. `member` outlives the rows.
void AddFetchKeysMethod(const MemberPki* member, MethodRows* rows);

class AuthoritySync {
 public:
  // The pointers outlive this object.
  AuthoritySync(MemberPki* member, const BlockingReplica& replica, PeerNetwork* network)
      : member_(*member), replica_(replica), network_(*network) {}

  // One round, which may block for some seconds. It asks no other member while nothing changes.
  // One thread at a time.
  absl::Status Run();

 private:
  absl::Status FollowMembers(const storage::ReadView& view);
  absl::Status FollowRevocations(const storage::ReadView& view);
  absl::Status RevokeLeftBehind(const pki::Registry& registry) const;
  absl::Status Publish(const pki::Registry& registry);
  absl::Status Adopt(const pki::Registry& registry);
  bool FetchKeys(const stelepb::Authority& authority);
  absl::Status TakeNextStep(const pki::Registry& registry);
  absl::Status MakeNextAuthority(const pki::Registry& registry);
  absl::Status RemoveStale(const pki::Registry& registry, const storage::ReadView& view) const;
  bool IsLeader() const;

  MemberPki& member_;
  const BlockingReplica replica_;
  PeerNetwork& network_;
  std::uint64_t confirmed_version_ = 0;
  pki::Revocations revoked_;  // as `member_` knows them
  std::string root_certificate_id_;
  absl::Time next_cleanup_ = absl::InfinitePast();  // monotonic
  absl::Time step_ready_since_ = absl::InfiniteFuture();
};

}  // namespace stele::server
