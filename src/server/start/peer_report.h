// Asks other hosts on their peer ports, and turns what they say into a PeerAnswer.
#pragma once

#include <string>
#include <vector>

#include "proto/peer.pb.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/start/start_plan.h"

namespace stele::server {

// The errors of a host without data, on its peer port and its join port. Part of the protocol.
inline constexpr char kMemberIsEmpty[] = "this member has no data, and waits for a cluster";
inline constexpr char kHostIsEmpty[] = "this host has no data, and waits for a token";

struct PeerReport {
  PeerAnswer answer = PeerAnswer::kEmpty;
  std::string details = {};  // for the log
  // The URL and the member list of the host that gave `answer`.
  std::string url = {};
  stelepb::MemberList cluster = {};

  void Add(PeerReport other);
  void AddFailure(const absl::Status& status);
};

// The member that asks.
struct AskingMember {
  const Options& options;
  stelepb::MemberList own;  // what it would answer itself; without data, only the cluster's ID
  bool has_leader = false;
  bool is_restored_alone = false;  // and has not served since
};

// Returns what another host's member list means for the member that asked.
PeerAnswer Classify(const AskingMember& self, const stelepb::MemberList& other,
                    bool other_has_leader);

// Both functions ask the hosts in turn, and block for a few seconds per URL at most. FindLeader
// stops at the first cluster with a leader.
PeerReport AskPeers(const AskingMember& self, const std::vector<std::string>& urls,
                    PeerNetwork* network);
PeerReport FindLeader(const std::vector<std::string>& urls, PeerNetwork* network);

}  // namespace stele::server
