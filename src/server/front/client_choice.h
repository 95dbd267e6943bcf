// Chooses the connections that must go when memory or connections run out (docs/limits.md). A
// client is a host, because one program may have thousands of connections. It has no clock and no
// lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "src/server/front/connection_protocol.h"

namespace stele::server {

struct ConnectionUse {
  std::size_t loop = 0;
  std::uint64_t id = 0;    // within its loop
  std::uint64_t host = 0;  // a hash of the client's address without the port
  std::int64_t accepted_ns = 0;
  std::optional<Idleness> idle = std::nullopt;
  ConnectionHabits habits = {};
  std::size_t bytes = 0;          // of unfinished requests and unsent responses
  std::size_t stalled_bytes = 0;  // the part of them that does not advance
};

using ChosenConnections = std::vector<const ConnectionUse*>;

// Stalled connections, beginning with the host that holds the most, until three quarters of
// `budget` are left of `used`. Hosts and connections with less than half of an even share are
// spared, because together they cannot fill the budget.
ChosenConnections ChooseStalled(std::span<const ConnectionUse> uses, std::size_t used,
                                std::size_t budget);

// The hosts with more than half of an even share of `budget`, sorted.
std::vector<std::uint64_t> HeavyHosts(std::span<const ConnectionUse> uses, std::size_t budget);

// Up to `most` connections that have had no call since `before_ns`, beginning with the host that
// has the most connections. Hosts with less than half of an even share are spared while others have
// such connections. While some of the rest never made a call, only those are chosen.
ChosenConnections ChooseIdle(std::span<const ConnectionUse> uses, std::size_t most,
                             std::int64_t before_ns);

// The next two choose only expendable connections. Those of hosts with less than half of an even
// share are not, nor those that have renewed a lease, whose clients could lose a lock. If none is
// left, new clients wait, as they do at etcd.

// As ChooseIdle.
ChosenConnections ChooseExpendableIdle(std::span<const ConnectionUse> uses, std::size_t most,
                                       std::int64_t before_ns);

// As many expendable connections as there are beyond `budget`, each the newest of the host that has
// the most. Those accepted after `before_ns` count only once they open a stream, so a brief call
// displaces no other client.
ChosenConnections ChooseSurplus(std::span<const ConnectionUse> uses, std::size_t budget,
                                std::int64_t before_ns);

}  // namespace stele::server
