// The records of host updates. docs/fleet/fleet_records.md describes their format.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele::fleet::update {

inline constexpr char kRolloutsPrefix[] = "/stele/fleet/update/rollouts/";
inline constexpr char kReportsPrefix[] = "/stele/fleet/update/hosts/";

inline std::string RolloutKey(const std::string& group) { return kRolloutsPrefix + group; }
inline std::string HostReportKey(const std::string& host) { return kReportsPrefix + host; }

// What a rollout asks of each host.
struct Order {
  std::string bundle = {};  // URL
  std::string version = {};
  bool allow_downgrade = false;
  bool force_drain = false;
  absl::Duration timeout = absl::Minutes(30);  // for a step that is stuck, or a host that is away

  bool operator==(const Order&) const = default;
};

// A host's place in a rollout.
struct Turn {
  enum class State { kWaiting, kUpdating, kSoaking, kDone, kFailed };

  std::string host = {};
  bool canary = false;
  State state = State::kWaiting;
  bool overdue = false;                  // the timeout is running: see ConcernAbout in rollout.cc
  absl::Time since = absl::UnixEpoch();  // the last change of `state` or `overdue`

  bool IsUnderWay() const { return state == State::kUpdating || state == State::kSoaking; }
  bool operator==(const Turn&) const = default;
};

// One for each group. The command line creates it, and the group's agents advance it.
struct Rollout {
  enum class State { kRunning, kPaused, kHalted, kAborted, kDone };

  std::string id = {};
  int64_t attempt = 1;  // raised when a halted rollout is resumed
  Order order = {};
  absl::Duration soak = absl::Minutes(10);
  int64_t max_unavailable = 1;
  State state = State::kRunning;
  std::string cause = {};  // of the halt
  std::vector<Turn> turns = {};

  // A host acts once on each ticket.
  std::string Ticket() const { return id + "." + std::to_string(attempt); }
  bool IsActive() const { return state == State::kRunning || state == State::kPaused; }
  // Null if the host is not in the rollout.
  const Turn* TurnOf(const std::string& host) const;
  bool operator==(const Rollout&) const = default;
};

// In the order in which they occur.
enum class Step {
  kIdle,
  kDownloading,
  kInstalling,
  kLocking,
  kDraining,
  kActivating,
  kRebooting,
  kChecking,
  kReverting,    // makes the old slot the one to boot
  kFallingBack,  // reboots into the old slot
  kReleasing,
  kDone,
  kFailed,
  kCancelled,
};

// Whether the host has no update under way.
inline bool IsAtRest(Step step) { return step == Step::kIdle || step >= Step::kDone; }

// Written by each agent that has updates on. It has no lease, so it also describes a host that is
// down.
struct HostReport {
  std::string group = {};
  std::string slot = {};  // the boot name of the running one
  std::string version = {};
  std::string ticket = {};
  Step step = Step::kIdle;
  std::string cause = {};    // of the failure
  std::string health = {};   // what is wrong, after the boot and during the soak
  std::string message = {};  // progress, or what the step waits for

  bool operator==(const HostReport&) const = default;
};

// What a host keeps on its own disk. Both systems read it.
struct Progress {
  Step step = Step::kIdle;
  std::string ticket = {};
  Order order = {};
  std::string good_slot = {};  // the last one that was found healthy
  std::string new_slot = {};
  std::string cause = {};
  // When the step began.
  std::string boot_id = {};
  absl::Duration uptime = absl::ZeroDuration();
  // Whether the other slot was made unbootable after the last update. From then on, only an
  // operator can make the host boot it. Release 0.2.0 left that slot bootable.
  bool is_other_slot_disabled = false;
  // The boot in which the host, after an unintended fallback, set out to return to `good_slot`.
  std::string return_boot_id = {};

  bool operator==(const Progress&) const = default;
};

absl::Status Validate(const Rollout& rollout);

std::string Encode(const Rollout& rollout);
std::string Encode(const HostReport& report);
std::string Encode(const Progress& progress);

absl::StatusOr<Rollout> DecodeRollout(std::string_view text);
absl::StatusOr<HostReport> DecodeHostReport(std::string_view text);
absl::StatusOr<Progress> DecodeProgress(std::string_view text);

std::string NameOf(Step step);
std::string NameOf(Turn::State state);
std::string NameOf(Rollout::State state);

}  // namespace stele::fleet::update
