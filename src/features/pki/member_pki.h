// <data-dir>/pki: the CAs with their keys, and the certificates that the member signs for itself.
// It needs no other member to renew them.
//
//   state                        the Enrolment of proto/cluster.proto; the rest follows from it
//   peer-ca.crt peer.crt peer.key
//   ca.crt server.crt server.key  for the client port and the join port
//   root/                        the ClientFiles of the user root
//
// Thread-safe.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/cluster.pb.h"
#include "src/base/pki/address.h"
#include "src/base/pki/certificate.h"
#include "src/server/runtime/repeating_task.h"

namespace stele::server {

// NotFound: the member has none.
absl::StatusOr<stelepb::Enrolment> ReadEnrolment(const std::string& directory);

// Whether the member has yet to see the end of its cluster's adoption of managed TLS.
inline bool IsAdopting(const stelepb::Enrolment& state) {
  return state.authorities().is_adopted() && !state.has_adopted();
}

// Null if the member lacks them.
const stelepb::AuthorityKeys* KeysOf(const stelepb::Enrolment& state,
                                     const stelepb::Authority& authority);

class MemberPki {
 public:
  // Writes `state` and all certificates that are missing or due, and renews them from then on.
  // `more_hosts` are further names under which clients reach the member.
  static absl::StatusOr<std::unique_ptr<MemberPki>> Open(Host* host, std::string directory,
                                                         stelepb::Enrolment state,
                                                         std::vector<std::string> more_hosts);

  const std::string& directory() const { return directory_; }
  const pki::Address& address() const { return address_; }
  stelepb::Enrolment state() const;

  // The files reflect the change when this returns OK.
  absl::Status Update(absl::FunctionRef<void(stelepb::Enrolment*)> change);

  // Replaces root's certificate with one of a new ID if it is revoked. Returns the ID in use.
  absl::StatusOr<std::string> FollowRevocations(pki::Revocations revoked);

  // Deletes all keys and certificates. Call it last, once the member's removal is final.
  absl::Status Erase();

 private:
  MemberPki(std::string directory, pki::Address address, std::vector<std::string> more_hosts);
  // REQUIRES: mutex_ is held
  absl::Status WriteFiles() const;
  absl::Status Renew(const std::string& stem, const stelepb::Authority& authority,
                     pki::Subject subject) const;

  const std::string directory_;
  const pki::Address address_;
  const std::vector<std::string> more_hosts_;
  mutable std::mutex mutex_;
  stelepb::Enrolment state_;  // guarded by mutex_
  pki::Revocations revoked_;  // guarded by mutex_
  std::unique_ptr<RepeatingTask> renewal_;
};

}  // namespace stele::server
