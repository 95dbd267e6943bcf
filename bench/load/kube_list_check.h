// Checks the responses to a list of all objects of the Kubernetes-shaped workload.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "bench/load/kube_objects.h"

namespace stele::load {

enum class ListForm : std::uint8_t { kWhole, kPages, kStream };

// `framed` holds all response messages in order, with their gRPC prefixes. They must contain each
// object once, and the right `count` and `more`.
absl::Status CheckKubeList(const KubeObjects& objects, ListForm form, std::string_view framed);

}  // namespace stele::load
