// With --replicas, a stored peer URL stands for the pod with its ordinal in this member's own
// StatefulSet. So volumes work under new names, and copies of them never reach their originals.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/server/flags/options.h"

namespace stele::server {

// None unless the member is a pod.
std::optional<std::uint32_t> OwnOrdinal(const Options& options);

// Unchanged unless this member is a pod and the URL has an ordinal.
std::string CurrentUrl(const Options& options, const std::string& url);
std::vector<std::string> CurrentUrls(const Options& options, const stelepb::MemberRecord& member);

// A step of ValidateOptions: checks --replicas, and makes the pods the initial members.
absl::Status ListPods(Options* options);

}  // namespace stele::server
