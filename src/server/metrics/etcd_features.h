// etcd's feature gates, and how Stele behaves in their place. For --feature-gates and /metrics.
#pragma once

#include <string_view>

namespace stele::server {

struct EtcdFeature {
  std::string_view name;
  std::string_view stage;  // in etcd
  bool always;             // what Stele is like, whatever the gate says
  std::string_view fact;   // empty: the gate works, and is off by default
};

inline constexpr std::string_view kDigestsFact =
    "members compare state digests once per second while there are writes";

inline constexpr std::string_view kLeaseCheckpointGate = "LeaseCheckpoint";
inline constexpr std::string_view kLeaseCheckpointPersistGate = "LeaseCheckpointPersist";
inline constexpr std::string_view kLocalAddressGate = "SetMemberLocalAddr";

inline constexpr EtcdFeature kEtcdFeatures[] = {
    {"CompactHashCheck", "ALPHA", false, kDigestsFact},
    {"FastLeaseKeepAlive", "BETA", true, "renewals never wait for entries to be applied"},
    {"InitialCorruptCheck", "ALPHA", false, kDigestsFact},
    {kLeaseCheckpointGate, "ALPHA", false, ""},
    {kLeaseCheckpointPersistGate, "ALPHA", false, ""},
    {"NonBlockingDefrag", "BETA", true, "defragmentation does not block requests"},
    {"PriorityRequest", "ALPHA", false, "all requests wait in one queue"},
    {kLocalAddressGate, "ALPHA", false, ""},
    {"StopGRPCServiceOnDefrag", "ALPHA", false, "defragmentation does not block requests"},
    {"TxnModeWriteWithSharedBuffer", "BETA", true, "the store has no such buffer"},
};

}  // namespace stele::server
