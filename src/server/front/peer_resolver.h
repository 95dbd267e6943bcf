// Resolves the addresses of peers so that a slow name server does not keep members apart.
//
// A lookup can take longer than a connection attempt may: glibc waits 5 s for a name server that is
// down before it asks the next. So the result of a lookup is kept even if its caller has given up,
// and a later caller uses it when the lookup of its own is slow.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/socket_address.h"

namespace stele::server {

class PeerResolver {
 public:
  using Result = absl::StatusOr<std::vector<SocketAddress>>;
  // Blocks. Runs on a thread of its own, which may outlive the resolver.
  using Lookup = std::function<Result(std::string_view)>;

  // When this many addresses are cached, the cache is emptied.
  static constexpr std::size_t kMaxEntries = 1024;

  PeerResolver(Lookup lookup, absl::Duration fallback_after);

  // Starts a lookup of "host:port", or joins the one in flight, and returns its result. If the
  // lookup has run for `fallback_after` and an earlier one succeeded, returns that one's addresses.
  Result Resolve(std::string_view address);

 private:
  struct Entry;
  struct State;

  const std::shared_ptr<State> state_;
};

// With the system's resolver and one cache for the whole process.
PeerResolver::Result ResolvePeerAddress(std::string_view address);

}  // namespace stele::server
