// Calls the `rauc` program, which reaches RAUC's service over the system bus. Calls block.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/fleet/update/steps.h"

namespace stele::fleet::update {

struct RaucStatus {
  std::string compatible = {};
  std::string boot_name = {};  // of the booted slot
  Slots slots = {};
};

class Rauc {
 public:
  explicit Rauc(std::string config) : config_(std::move(config)) {}

  // Fails unless the system has exactly two bootable slots.
  absl::StatusOr<RaucStatus> Status() const;

  // In these two, FailedPrecondition means that another attempt would fail too.
  absl::StatusOr<Manifest> Verify(const std::string& bundle) const;
  absl::Status Install(const std::string& bundle,
                       const std::function<void(const std::string&)>& on_progress) const;

  // `state` is good, bad or active.
  absl::Status Mark(const std::string& state, const std::string& slot) const;

 private:
  const std::string config_;
};

}  // namespace stele::fleet::update
