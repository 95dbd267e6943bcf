// What a host with --join does while it is not known to belong to the cluster of those addresses.
#pragma once

#include <cstdint>

namespace stele::server {

// What the other hosts of --join answer.
enum class OtherHosts : std::uint8_t { kSilent, kAllEmpty, kSameCluster, kOtherCluster };

struct StartFacts {
  bool has_init = false;
  bool is_first = false;         // of the addresses of --join
  bool is_listed = false;        // among them
  bool has_token = false;        // for other CAs than its own
  bool has_authorities = false;  // from an earlier --init
  bool has_data = false;         // other than a single member's store that never had a key
  bool has_data_beside = false;  // see DataBeside
  OtherHosts others = OtherHosts::kSilent;
};

enum class StartStep : std::uint8_t { kEnrol, kRunOwnCluster, kWait, kRefuse };

constexpr StartStep PlanStart(const StartFacts& facts) {
  // A token proves that there is a cluster, whereas silence does not prove that there is none.
  if (facts.has_token) return StartStep::kEnrol;
  if (facts.others == OtherHosts::kSameCluster) return StartStep::kRunOwnCluster;
  if (facts.has_init) {
    const bool hides_data = facts.has_data_beside && !facts.has_data && !facts.has_authorities;
    const bool is_new = facts.is_first && facts.others == OtherHosts::kAllEmpty && !hides_data;
    return is_new ? StartStep::kRunOwnCluster : StartStep::kWait;
  }
  // The first member may have been given the flags of the others after its start with --init.
  const bool is_first_member = facts.has_authorities && (facts.is_listed || facts.has_data) &&
                               facts.others != OtherHosts::kOtherCluster;
  return is_first_member ? StartStep::kRunOwnCluster : StartStep::kRefuse;
}

}  // namespace stele::server
