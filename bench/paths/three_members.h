// A cluster of three members in one thread. Their Raft messages are encoded and decoded as on the
// network, but pass through memory instead of HTTP/2 and sockets. Not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bench/paths/one_member.h"

namespace stele::paths {

class ThreeMembers {
 public:
  // Starts with empty stores below `dir`, and elects the first member.
  explicit ThreeMembers(const std::string& dir);

  OneMember& leader() { return *members_.front(); }
  const std::vector<std::unique_ptr<OneMember>>& members() const { return members_; }
  // Runs the members and delivers their messages until nothing is left to do.
  void Run();

 private:
  void Deliver(const std::vector<raft::Message>& messages);

  std::unique_ptr<server::PeerNetwork> network_;
  std::vector<std::unique_ptr<OneMember>> members_;
};

}  // namespace stele::paths
