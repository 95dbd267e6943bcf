#include "src/server/front/peer_resolver.h"

#include <chrono>
#include <future>
#include <map>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "src/base/status_macros.h"

namespace stele::server {
namespace {

// Half of the shortest connect timeout that a member uses.
constexpr absl::Duration kFallbackAfter = absl::Milliseconds(500);

}  // namespace

struct PeerResolver::Entry {
  std::shared_future<Result> in_flight;  // not valid() while no lookup runs
  std::chrono::steady_clock::time_point started;
  std::vector<SocketAddress> last_known;  // empty until a lookup has succeeded
};

struct PeerResolver::State : std::enable_shared_from_this<State> {
  State(Lookup function, absl::Duration delay)
      : lookup(std::move(function)), fallback_after(absl::ToChronoNanoseconds(delay)) {}

  // REQUIRES: `mutex` is held.
  absl::Status StartLookup(const std::string& address, Entry* entry) {
    std::promise<Result> promise;
    std::shared_future<Result> future = promise.get_future().share();
    try {
      std::thread([self = shared_from_this(), address, promise = std::move(promise)]() mutable {
        Result result = self->lookup(address);
        self->FinishLookup(address, result);
        promise.set_value(std::move(result));
      }).detach();
    } catch (const std::system_error& error) {
      return absl::ResourceExhaustedError(error.what());
    }
    entry->in_flight = std::move(future);
    entry->started = std::chrono::steady_clock::now();
    return absl::OkStatus();
  }

  void FinishLookup(const std::string& address, const Result& result) {
    const std::lock_guard lock(mutex);
    Entry& entry = entries[address];
    entry.in_flight = {};
    // A failure keeps the old addresses: they are the best guess while all name servers are down.
    if (result.ok()) entry.last_known = *result;
  }

  const Lookup lookup;
  const std::chrono::nanoseconds fallback_after;
  std::mutex mutex;  // guards `entries`
  std::map<std::string, Entry> entries;
};

PeerResolver::PeerResolver(Lookup lookup, absl::Duration fallback_after)
    : state_(std::make_shared<State>(std::move(lookup), fallback_after)) {}

PeerResolver::Result PeerResolver::Resolve(std::string_view address) {
  const std::string key(address);
  std::unique_lock lock(state_->mutex);
  if (state_->entries.size() >= kMaxEntries && !state_->entries.contains(key)) {
    std::erase_if(state_->entries, [](const auto& each) { return !each.second.in_flight.valid(); });
  }
  Entry& cached = state_->entries[key];
  if (!cached.in_flight.valid()) STELE_TRY(state_->StartLookup(key, &cached));
  Entry entry = cached;
  lock.unlock();

  const auto fallback_at = entry.started + state_->fallback_after;
  if (!entry.last_known.empty() &&
      entry.in_flight.wait_until(fallback_at) == std::future_status::timeout) {
    return std::move(entry.last_known);
  }
  return entry.in_flight.get();
}

PeerResolver::Result ResolvePeerAddress(std::string_view address) {
  // Never destroyed, because detached threads may still call this while the process exits.
  static auto* resolver = new PeerResolver(ParseSocketAddress, kFallbackAfter);
  return resolver->Resolve(address);
}

}  // namespace stele::server
