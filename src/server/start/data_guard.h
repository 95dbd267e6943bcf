// Carries out PlanStart for a member with data: keeps it from running as a copy, or beside the
// cluster that has replaced its own. The methods block; an error ends the member.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/server/recovery/member_storage.h"
#include "src/server/start/peer_survey.h"
#include "src/server/start/start_context.h"

namespace stele::server {

class DataGuard {
 public:
  // Both outlive this object.
  DataGuard(const StartContext* context, const MemberStorage* storage)
      : context_(*context), options_(context->options), storage_(*storage) {}

  // Whether --force-new-cluster acts at this start.
  bool Forces() const;
  // After recovery, and before the peer port opens.
  absl::Status CheckOwnData() const;
  // While the member seeks admission. Its peer port is open, so of two that start at once, one
  // finds the other.
  absl::Status CheckOthers(Quorum quorum) const;
  // The same for these hosts. Any thread.
  absl::Status CheckHosts(const std::vector<std::string>& urls, Quorum quorum) const;

 private:
  Surveyor Self(Quorum quorum) const;
  absl::Status Judge(StartFacts facts, const Survey& evidence) const;

  const StartContext& context_;
  const Options& options_;
  const MemberStorage& storage_;
};

}  // namespace stele::server
