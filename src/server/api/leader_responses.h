// Writes the responses that name an election's leader. All clients that get one large proposal
// share its bytes, which count as client memory until the last has read them. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "src/server/rpc/call.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

class LeaderResponses {
 public:
  explicit LeaderResponses(const ClientPorts& ports)
      : facts_(ports.facts), large_(ports.large_answers) {}

  // Ends the call instead if the member has no memory for another large proposal.
  void Write(Call& call, std::int64_t revision, const mvccpb::KeyValue& leader);

 private:
  // Null if memory is short.
  Call::Bytes Share(std::int64_t mod_revision, std::string bytes);

  const NodeFacts* const facts_;
  const std::shared_ptr<LargeAnswers> large_;
  std::mutex mutex_;                                                      // guards unread_
  std::multimap<std::int64_t, std::weak_ptr<const std::string>> unread_;  // by mod revision
};

}  // namespace stele::server
