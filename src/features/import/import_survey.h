// Asks the other members how far they are with the import of etcd's data.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/etcd_import.pb.h"
#include "src/server/peer/peer_dialer.h"

namespace stele::server {

struct ImportSurvey {
  std::vector<stelepb::EtcdLog> logs;             // of the members that are importing
  std::optional<stelepb::ImportResponse> source;  // has the state
  std::optional<stelepb::ImportedState> running;  // from a member that has finished: no keys
  std::vector<std::string> etcd_urls;             // where an etcd of this cluster responds
  std::map<std::string, std::string> failures;    // by URL
};

// These ask all URLs in parallel, and block for a few seconds at most. The URLs are valid.
ImportSurvey SurveyImport(const PeerDialer& dialer, const std::set<std::string>& urls,
                          const stelepb::ImportRequest& request);
std::vector<std::string> FindEtcdMembers(const PeerDialer& dialer,
                                         const std::set<std::string>& urls,
                                         std::uint64_t cluster_id);

}  // namespace stele::server
