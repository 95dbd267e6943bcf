// Carries out PlanResume for a member with data: keeps it from running as a copy, or beside the
// cluster that has replaced its own. The methods block; an error ends the member.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/server/recovery/member_storage.h"
#include "src/server/start/peer_report.h"
#include "src/server/start/start_context.h"

namespace stele::server {

class DataGuard {
 public:
  // Both outlive this object.
  DataGuard(const StartContext* context, const MemberStorage* storage)
      : context_(*context), options_(context->options), storage_(*storage) {}

  // Whether --force-new-cluster acts at this start.
  bool Forces() const;
  // Fails if the data is another member's, is a copy, or has a recorded refusal. Call it after
  // recovery, and before the peer port opens.
  absl::Status CheckOwnData() const;
  // Fails if a peer's cluster has replaced this one. Call it during admission. The peer port is
  // open then, so of two members that start together, one finds the other.
  absl::Status CheckOthers(Quorum quorum) const;
  // Like CheckOthers, but asks only these hosts. Any thread may call it.
  absl::Status CheckHosts(const std::vector<std::string>& urls, Quorum quorum) const;

 private:
  AskingMember Self(Quorum quorum) const;
  absl::Status Judge(const DataFacts& facts, const PeerReport& evidence) const;

  const StartContext& context_;
  const Options& options_;
  const MemberStorage& storage_;
};

}  // namespace stele::server
