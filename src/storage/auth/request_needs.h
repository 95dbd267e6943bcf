// Which keys a request touches, read off the request as it came: nothing is normalised before, and
// nothing depends on what would happen. All branches of a transaction count, to any depth,
// whichever of them would run. Admission and apply ask the same functions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "proto/rpc.pb.h"
#include "src/storage/auth/auth_state.h"
#include "src/storage/key_page.h"

namespace stele::storage {

// The keys are the request's: it has to outlive this.
struct RequestNeeds {
  void Read(std::string_view key, std::string_view range_end) {
    keys.push_back({KeyAccess::kRead, key, range_end});
  }
  void Write(std::string_view key, std::string_view range_end) {
    keys.push_back({KeyAccess::kWrite, key, range_end});
  }
  // Keeps a string that no request has.
  std::string_view Made(std::string text) { return made.emplace_back(std::move(text)); }

  std::vector<KeyNeed> keys;
  // Leases all of whose keys must be readable, or writable.
  std::vector<std::int64_t> read_leases;
  std::vector<std::int64_t> written_leases;
  std::deque<std::string> made;
};

void AddNeeds(const etcdserverpb::RangeRequest& request, RequestNeeds* needs);
void AddNeeds(const etcdserverpb::PutRequest& request, RequestNeeds* needs);
void AddNeeds(const etcdserverpb::DeleteRangeRequest& request, RequestNeeds* needs);
void AddNeeds(const etcdserverpb::TxnRequest& request, RequestNeeds* needs);
void AddNeeds(const etcdserverpb::WatchCreateRequest& request, RequestNeeds* needs);

// The size of page that suits the checks below, which skip most keys.
inline constexpr std::size_t kCheckedKeyBytes = 128;

// The first keys of a lease that are not less than `from`; none if there is no such lease.
using KeysOfLease =
    std::function<absl::StatusOr<KeyPage>(std::int64_t lease, std::string_view from)>;

// Whether the caller may do what needs that. A failure of `keys_of_lease` is returned as it is.
absl::Status CheckNeeds(const AuthState& auth, const stelepb::Caller& caller,
                        const RequestNeeds& needs, const KeysOfLease& keys_of_lease);

// What a command from the log needs, checked against the state before it.
absl::Status CheckCommand(const AuthState& auth, const stelepb::Command& command,
                          const KeysOfLease& keys_of_lease);

}  // namespace stele::storage
