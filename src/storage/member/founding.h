// With whom a cluster begins: from what the flags of every founder say. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "src/raft/types.h"
#include "src/storage/member/identity.h"

namespace stele::server {

struct InitialMember {
  std::string name;
  std::vector<std::string> peer_urls;  // sorted
};

// "m1=http://a:2380,m2=http://b:2380", sorted by name. The error begins with the flag's name.
absl::StatusOr<std::vector<InitialMember>> ParseInitialCluster(std::string_view text);

// Whether `name` is one of them, and is to be found where it says it is.
absl::Status CheckIsFounder(const std::vector<InitialMember>& members, const std::string& name,
                            const std::vector<std::string>& advertised_peer_urls);

// How a member begins: for founders what --initial-cluster and --initial-cluster-token say,
// computed alike by every one of them.
struct BootstrapPlan {
  PeerIdentity identity;
  raft::ConfState conf_state;
  std::vector<stelepb::MemberRecord> members;  // by id
};

// `self` is the name of the member whose plan it is. `token` and `salt` make the ids of this
// cluster other than those of any other one with the same URLs.
BootstrapPlan PlanFounding(const std::vector<InitialMember>& members, const std::string& self,
                           const std::string& token, const std::string& salt);

}  // namespace stele::server
