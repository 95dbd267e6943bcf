// Small pieces of the node's wiring, most of them pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/command.pb.h"
#include "src/raft/raw_node.h"
#include "src/server/flags/options.h"
#include "src/storage/file_system.h"
#include "src/storage/member/founding.h"
#include "src/storage/member/identity.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// As the flags say.
BootstrapPlan PlanBootstrap(const Options& options);

const char* RoleName(raft::Role role);

absl::Duration ElectionTimeout(const Options& options);
// How long a request may take before it is answered with "timed out".
absl::Duration RequestTimeout(const Options& options);
// The largest message of a client that is looked at at all: as etcd, somewhat more than is allowed.
std::size_t MaxReceiveMessageBytes(const Options& options);
// The largest of another member: many entries, or one request and what comes with it.
std::size_t MaxPeerMessageBytes(const Options& options);
// From when on a request is warned of as slow; never if the flag is 0.
absl::Duration SlowAfter(const Options& options);
// What --quota-backend-bytes stands for; negative: no quota.
std::int64_t QuotaBytes(const Options& options);

// Whether the flags name this member. One that has data knows who it is without them.
absl::Status CheckIsNamed(const Options& options);

std::vector<std::string> OtherInitialUrls(const Options& options);
std::vector<std::string> UrlsOfOthers(const std::vector<stelepb::MemberRecord>& members,
                                      raft::NodeId self);

// Whether a start would have to bootstrap or join a cluster.
bool LacksMemberData(storage::FileSystem* fs, const std::string& data_dir);

}  // namespace stele::server
