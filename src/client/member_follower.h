// Keeps the client of a cluster that was started with --init informed of its members. The given
// endpoints always stay, so a load balancer or a tunnel works as without this.
//
// Only such clusters are followed, because only there does the CA prove that an advertised address
// belongs to the same cluster. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "src/client/stop_signal.h"

namespace stele::client {

class Connections;

// For programs that remember the members across restarts.
struct MemberMemory {
  std::vector<std::string> urls;
  // Gets each new list of client URLs, on the follower's thread. False: call it again later.
  std::function<bool(const std::vector<std::string>&)> save;
};

class MemberFollower {
 public:
  MemberFollower(std::shared_ptr<Connections> connections, MemberMemory memory);

  // The members' client URLs that are not among the given endpoints.
  std::vector<std::string> learned() const;

 private:
  void Run(const std::stop_token& stop);
  // Voters first; empty if no member answers.
  std::vector<std::string> AskForUrls(const std::stop_token& stop) const;

  const std::shared_ptr<Connections> connections_;
  const MemberMemory memory_;
  StopSignal stopped_;
  std::jthread thread_;
};

}  // namespace stele::client
