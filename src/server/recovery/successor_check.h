// Keeps the members of a cluster with managed certificates from serving beside the cluster that
// --force-new-cluster or a restore has made of it (docs/internals/secure_start.md).
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/member/identity.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"

namespace stele::server {

class SuccessorCheck {
 public:
  // `options` and `network` outlive this object.
  SuccessorCheck(const Options& options, const std::string& member_dir,
                 const PeerIdentity& identity, PeerNetwork* network);

  // Fails if a successor runs at the address of one of these members, and records that. Blocks.
  // REQUIRES: the member's own cluster has no leader.
  absl::Status Search(const std::vector<stelepb::MemberRecord>& members) const;
  // Fails if an earlier start has found one.
  absl::Status Recall() const;

 private:
  absl::Status Refusal(const std::string& finding) const;

  const Options& options_;
  const std::string record_path_;
  const PeerIdentity identity_;
  PeerNetwork* const network_;
};

}  // namespace stele::server
