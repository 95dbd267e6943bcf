// The durations of requests, by the types and outcomes that etcd's metrics have.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/time/time.h"
#include "src/server/metrics/meter.h"

namespace stele::server {

inline constexpr auto kRequestSeconds = Doubling<14>(0.001);
inline constexpr auto kRangeSeconds = Doubling<20>(0.0001);

template <const auto& Bounds>
struct OutcomeSeconds {
  Histogram& Of(bool has_succeeded) { return has_succeeded ? succeeded : failed; }

  Histogram succeeded{Bounds};
  Histogram failed{Bounds};
};
using RequestSeconds = OutcomeSeconds<kRequestSeconds>;

// etcd's names for the commands that it has too.
inline constexpr auto kProposalTypes =
    std::to_array<std::string_view>({"Put",
                                     "DeleteRange",
                                     "Txn",
                                     "Compaction",
                                     "LeaseGrant",
                                     "LeaseRevoke",
                                     "Alarm",
                                     "ClusterMemberAttrSet",
                                     "Authenticate",
                                     "AuthEnable",
                                     "AuthDisable",
                                     "AuthUserAdd",
                                     "AuthUserDelete",
                                     "AuthUserChangePassword",
                                     "AuthUserGrantRole",
                                     "AuthUserRevokeRole",
                                     "AuthRoleAdd",
                                     "AuthRoleDelete",
                                     "AuthRoleGrantPermission",
                                     "AuthRoleRevokePermission"});

// An index of kProposalTypes, or kUncountedProposal.
using ProposalType = std::uint8_t;
inline constexpr ProposalType kUncountedProposal = kProposalTypes.size();

// From a proposal until it is applied, whatever its result, or is given up.
struct ProposalMeters {
  // By one thread at a time.
  void Observe(ProposalType type, bool is_applied, absl::Duration took) {
    if (type != kUncountedProposal) by_type[type].Of(is_applied).Observe(took);
  }

  std::array<RequestSeconds, kProposalTypes.size()> by_type;
};

// By any thread.
struct ReadMeters {
  // A Range that is answered from memory at once. It takes about a microsecond, so it counts as
  // taking no time, and no clock is read for it.
  void CountInstantRange(bool is_permitted) {
    is_permitted ? instant_ranges.AddFromAny() : range_requests.failed.ObserveFromAny(0);
  }

  Counter instant_ranges;  // successful ones, which neither histogram of ranges has
  RequestSeconds range_requests;
  RequestSeconds read_only_txns;
  OutcomeSeconds<kRangeSeconds> store_ranges;  // only the reading of the store
};

// Times one step from its construction. It may be copied to other threads.
class OutcomeTimer {
 public:
  OutcomeTimer() = default;  // counts nothing
  // Counts nothing if `meters` is null.
  template <class Seconds>
  OutcomeTimer(ReadMeters* meters, Seconds ReadMeters::*seconds) {
    if (meters == nullptr) return;
    succeeded_ = &(meters->*seconds).succeeded;
    failed_ = &(meters->*seconds).failed;
    began_ = std::chrono::steady_clock::now();
  }

  void End(bool has_succeeded) const {
    if (succeeded_ == nullptr) return;
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began_;
    (has_succeeded ? succeeded_ : failed_)->ObserveFromAny(took.count());
  }

 private:
  Histogram* succeeded_ = nullptr;
  Histogram* failed_ = nullptr;
  std::chrono::steady_clock::time_point began_;
};

// Times a Range request from its construction, and the part of it that reads the store.
class RangeTimer {
 public:
  // Counts nothing if `meters` is null.
  explicit RangeTimer(ReadMeters* meters)
      : meters_(meters), request_(meters, &ReadMeters::range_requests) {}

  void BeginReading() { reading_ = OutcomeTimer(meters_, &ReadMeters::store_ranges); }
  void End(bool has_succeeded) const {
    reading_.End(has_succeeded);
    request_.End(has_succeeded);
  }

 private:
  ReadMeters* meters_;
  OutcomeTimer request_;
  OutcomeTimer reading_;
};

}  // namespace stele::server
