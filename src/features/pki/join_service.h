// What the join port answers. Anybody may connect to it, so every request but the greeting needs
// either a token or a key that the cluster knows.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "proto/cluster.pb.h"
#include "src/features/pki/member_pki.h"
#include "src/server/api/method_rows.h"
#include "src/server/replication/blocking_replica.h"
#include "src/server/runtime/task_pump.h"
#include "src/server/runtime/thread_runner.h"

namespace stele::server {

inline constexpr char kJoinPath[] = "/stelepb.Join/Ask";

// Why the token of `invite` does not let the key `key_id` join now; OK if it does.
absl::Status CheckInvite(const stelepb::Invite& invite, const stelepb::Authorities& authorities,
                         bool for_agent, const std::string& key_id, absl::Time now);

// Answers one request at a time, on a thread of its own.
class JoinService {
 public:
  // `member` outlives this object.
  JoinService(const MemberPki* member, const BlockingReplica& replica);

  const MethodRows* methods() const { return &methods_; }

 private:
  struct Caller;

  absl::StatusOr<stelepb::JoinResponse> Answer(const stelepb::JoinRequest& request) const;
  // Ties the token to `id`: that of a member's key, or of an agent's certificate.
  absl::Status UseToken(const Caller& caller, const std::string& id) const;
  absl::Status EnrolAgent(const Caller& caller) const;
  // Records the certificate that the caller uses.
  absl::Status NoteInUse(const Caller& caller, const std::string& id,
                         const pki::CertificateFacts& facts) const;
  // Empty if the caller's certificate needs no renewal.
  absl::StatusOr<std::string> Renew(const Caller& caller) const;

  const MemberPki& member_;
  const BlockingReplica replica_;
  MethodRows methods_;
  TaskPump requests_;
  ThreadRunner thread_{&requests_, "join"};
};

}  // namespace stele::server
