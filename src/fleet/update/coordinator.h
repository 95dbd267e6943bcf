// Everything that a host's update reads and writes in the store. Calls block.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/records/store.h"
#include "src/fleet/model/host.h"
#include "src/fleet/reboot/reboot_lock.h"
#include "src/fleet/update/rollout.h"
#include "src/fleet/update/settings.h"
#include "src/fleet/update/steps.h"

namespace stele::fleet::update {

using Log = std::function<void(const std::string&)>;

class Coordinator {
 public:
  Coordinator(client::Client& client, const reboot::ConnectMember& connect, Host host,
              Settings settings, Log warn);

  // Also advances the group's rollout. Every agent does so, so a rollout depends on none of them.
  absl::StatusOr<StoreFacts> Observe(bool with_reboot_facts);
  // As of the last Observe; none if there is no rollout or it is malformed.
  const std::optional<Rollout>& rollout() const { return rollout_; }

  // Writes only if the stored report differs.
  absl::Status Publish(const HostReport& report);

  // A refusal is an error too.
  absl::Status Lock();
  absl::Status Unlock();
  // These two leave an operator's drain alone.
  absl::Status Drain(bool force);
  absl::Status Undrain();

  // Empty if the host has no voting member, or a healthy one.
  std::string MemberProblem();

 private:
  absl::Status AdvanceRollout();
  absl::StatusOr<Sighting> Sight(const std::string& host);
  absl::Status AddRebootFacts(const reboot::LockState& lock, StoreFacts& facts);
  reboot::Claim OwnClaim() const;
  void WarnOfMalformed(const Entry& entry, const absl::Status& problem);

  client::Client& client_;
  const reboot::ConnectMember connect_;
  const reboot::RebootLock lock_;
  const Host host_;
  const Settings settings_;
  const Log warn_;
  std::optional<Rollout> rollout_;
  std::set<std::string> warnings_;  // each is logged once
};

}  // namespace stele::fleet::update
