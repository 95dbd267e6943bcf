#include "src/features/pods/scale_down.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/dns_srv.h"
#include "src/base/pki/address.h"
#include "src/base/status_macros.h"
#include "src/features/pods/declared_state.h"
#include "src/features/pods/stopping_pod.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/pause.h"

namespace stele::server {
namespace {

// The pods that stay may be restarting at the same time. The chart's grace period is longer.
constexpr absl::Duration kLeavePatience = absl::Minutes(3);
// Part of that time. With kubeadm's settings, CoreDNS lets a record be cached for 30 seconds.
constexpr absl::Duration kSizePatience = absl::Seconds(35);
constexpr absl::Duration kLeavePause = absl::Milliseconds(250);
constexpr absl::Duration kVoterTimeout = absl::Seconds(2);

// Empty if this pod stays a member at any size. A pod that was beyond the size at its start was
// added with `kubectl scale`.
std::string SizeRecord(const Options& options) {
  const std::uint32_t ordinal = OwnOrdinal(options).value_or(0);
  return ordinal == 0 || ordinal >= options.replicas ? "" : Declared(options, "size-record");
}

// Kubernetes stops all surplus pods at once, does not tell them why, and updates their mounted
// files too late. So the size is the port of an SRV record. kNotFound: there is no such record.
absl::StatusOr<std::uint32_t> LookUpSize(const std::string& record) {
  STELE_TRY_ASSIGN(const auto targets, LookUpSrvQuickly(record));
  if (targets.size() == 1 && targets.front().port > 0) return targets.front().port;
  return absl::NotFoundError(fmt::format("DNS has {} records for {}", targets.size(), record));
}

bool IsBeyond(const absl::StatusOr<std::uint32_t>& size, const Options& options) {
  return size.ok() && OwnOrdinal(options).value_or(0) >= *size;
}

std::string DescribeSize(const absl::StatusOr<std::uint32_t>& size) {
  return size.ok() ? fmt::format("the chart's size is {} in DNS", *size)
                   : "the chart's size is unknown: " + std::string(size.status().message());
}

enum class PodState : std::uint8_t { kRunning, kStopping, kSilent };

PodState AskPod(const Options& options, const stelepb::MemberRecord& member, PeerNetwork* network) {
  stelepb::MemberListQuestion question;
  question.set_serializable(true);
  const auto list = FetchMembers(CurrentUrls(options, member), network, kVoterTimeout, question);
  if (list.ok() && list->member_id() == member.id()) return PodState::kRunning;
  return absl::EndsWith(list.status().message(), StoppedError().message()) ? PodState::kStopping
                                                                           : PodState::kSilent;
}

OtherVoters AskOtherVoters(const Options& options, const BlockingReplica& replica,
                           PeerNetwork* network) {
  OtherVoters others;
  for (const stelepb::MemberRecord& member : replica.reader->Serializable()->Members()) {
    if (member.is_learner() || member.id() == replica.facts->member_id()) continue;
    const PodState state = AskPod(options, member, network);
    if (state == PodState::kRunning) {
      ++others.running;
    } else if (state == PodState::kStopping) {
      ++others.stopping;
    } else {
      ++others.silent;
    }
  }
  return others;
}

// Returns the size if this pod is beyond it, and otherwise 0.
std::uint32_t AwaitSize(const Options& options, const BlockingReplica& replica,
                        PeerNetwork* network, const Lifecycle& lifecycle) {
  const std::string record = SizeRecord(options);
  const absl::Duration until = replica.host->Now() + kSizePatience;
  for (bool has_waited = false; !lifecycle.removed(); has_waited = true) {
    const absl::StatusOr<std::uint32_t> size = LookUpSize(record);
    if (IsBeyond(size, options)) return *size;
    if (absl::IsNotFound(size.status())) {
      spdlog::warn("{}; this pod stays a member even if replicaCount is lower", DescribeSize(size));
      return 0;
    }
    const OtherVoters others = AskOtherVoters(options, replica, network);
    const std::string seen =
        fmt::format("{}; other voters: {} running, {} stopping, {} silent", DescribeSize(size),
                    others.running, others.stopping, others.silent);
    if (!MustAwaitSize(others, has_waited) || replica.host->Now() >= until) {
      spdlog::info("{}; this pod stays a member", seen);
      return 0;
    }
    if (!has_waited) {
      spdlog::info("{}; waiting up to {} in case DNS is late", seen,
                   absl::FormatDuration(kSizePatience));
    }
    replica.host->Sleep(kLeavePause);
  }
  return 0;
}

// The members beyond the size that may be removed now. Silent ones go before all others: the leader
// counts a pod as active for a moment after it has gone down, and would let the quorum go. This
// member comes last, because the other pods may be unable to leave by themselves.
std::vector<std::uint64_t> NextToRemove(std::uint32_t size, const Options& options,
                                        const BlockingReplica& replica, PeerNetwork* network) {
  const std::uint64_t self = replica.facts->member_id();
  std::vector<std::uint64_t> ids;
  std::vector<std::uint64_t> silent;
  for (const stelepb::MemberRecord& member : replica.reader->Serializable()->Members()) {
    if (member.peer_urls().empty() || pki::PodOrdinalOf(member.peer_urls(0)).value_or(0) < size) {
      continue;
    }
    const bool is_silent =
        member.id() != self && AskPod(options, member, network) == PodState::kSilent;
    (is_silent ? silent : ids).push_back(member.id());
  }
  std::partition(ids.begin(), ids.end(), [self](std::uint64_t id) { return id != self; });
  return silent.empty() ? ids : silent;
}

}  // namespace

bool WaitWhileScaledDown(const Options& options, Host& host, const std::function<bool()>& give_up) {
  const std::string record = SizeRecord(options);
  if (record.empty() || !IsBeyond(LookUpSize(record), options)) return true;
  spdlog::info("this pod is beyond the chart's size, and returns only if replicaCount grows");
  while (PauseUnless(give_up, host, absl::Seconds(1))) {
    if (!IsBeyond(LookUpSize(record), options)) return true;
  }
  return false;
}

void LeaveIfScaledDown(const Options& options, const BlockingReplica& replica, PeerNetwork* network,
                       Lifecycle* lifecycle) {
  if (SizeRecord(options).empty()) return;
  // This comes before the questions, so that of two pods at least one sees the other stopping.
  lifecycle->WillStop();
  const absl::Duration until = replica.host->Now() + kLeavePatience;
  const std::uint32_t size = AwaitSize(options, replica, network, *lifecycle);
  if (size == 0) return;
  spdlog::info("the chart's size is now {}: removing the members beyond it", size);
  absl::Status status;
  while (!lifecycle->removed() && replica.host->Now() < until) {
    for (const std::uint64_t id : NextToRemove(size, options, replica, network)) {
      if (lifecycle->removed()) return;
      stelepb::Command change;
      change.mutable_member_remove()->set_member_id(id);
      status = replica.ChangeMembers(std::move(change));
    }
    replica.host->Sleep(kLeavePause);
  }
  if (lifecycle->removed()) return;
  spdlog::error("this pod stays a member: {}; go back to the former replicaCount",
                std::string(status.message()));
}

}  // namespace stele::server
