// What a starting member does while it waits for admission, as a pure function. `Admission` decides
// from the peers' responses when the wait is over, and ClusterJoin carries the actions out.
//
// The wait has three states, which `AdmissionWait` tells apart:
//
//   waiting    Reports are due now and then. An initial member also checks that the cluster is new.
//   checking   That check, which can take long, has just run. The next step schedules another.
//   removed    A peer has reported this member's removal, so the wait ends at `stop_at`.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/time/time.h"

namespace stele::server {

// All times are those of Host::Now.
struct AdmissionWait {
  static AdmissionWait BeginningAt(absl::Duration now);

  absl::Duration began;
  absl::Duration report_at;
  std::optional<absl::Duration> check_at;  // none in the state "checking"
  absl::Duration stop_at = absl::InfiniteDuration();
};

struct AdmissionFacts {
  // The member is in --initial-cluster, and its log is empty.
  bool is_bootstrapping = false;
  // A response has shown the data to be an older copy, and the boot record does not say so yet.
  bool has_unrecorded_cause = false;
  // Other members have a different history, and this member must give way to them.
  bool has_lost_conflict = false;
  bool is_removed = false;
};

enum class AdmissionAction : std::uint8_t {
  kWait,
  kRecordOutdated,   // write the cause to the boot record
  kFailOnConflict,   // end the start with the description of the conflict
  kCheckIsNew,       // end the start if a peer has data of this cluster
  kReport,           // end the start if the peers show the data to be foreign, or else log the wait
  kReportAndAdvise,  // the same, and log how to recover from a lost quorum
  kStop,             // stop waiting for responses
};

struct AdmissionStep {
  AdmissionAction action;
  AdmissionWait next;
};

// Call this once in each round of questions to the peers.
AdmissionStep NextAdmissionStep(AdmissionWait wait, const AdmissionFacts& facts,
                                absl::Duration now);

}  // namespace stele::server
