// Keeps the kernel's rules equal to those of a plan.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

class Firewall {
 public:
  // Whether this host has what the rules need. Changes nothing.
  static absl::Status Check();

  // Does nothing if the rules are the same as last time, unless it is `thorough` or IsDisturbed.
  absl::Status Apply(const Plan& plan, bool thorough);

  // Whether anybody has changed any rule since Apply.
  bool IsDisturbed() const;

  // The host's other firewalls, as Apply last saw them. See NetworkReport::firewalls.
  const Strings& others() const { return others_; }

  // Deletes all rules that Apply has ever made.
  static absl::Status Remove();

 private:
  Strings others_;
  std::string applied_;
  uint32_t generation_ = 0;
};

}  // namespace stele::fleet::network
