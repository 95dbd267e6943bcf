#include "src/server/start/admission_steps.h"

#include <algorithm>

namespace stele::server {
namespace {

constexpr absl::Duration kFirstWaitReportAfter = absl::Seconds(2);
constexpr absl::Duration kWaitReportInterval = absl::Seconds(30);
constexpr absl::Duration kNewnessCheckInterval = absl::Seconds(2);
// Members of this member's own history get this long to answer before a conflict ends its start.
constexpr absl::Duration kConflictPatience = absl::Seconds(1);
// The member that reported a removal may not be in this member's list, so its response may never
// come. This member waits this long for another one that knows the current members.
constexpr absl::Duration kRemovedPatience = absl::Seconds(2);

}  // namespace

AdmissionWait AdmissionWait::BeginningAt(absl::Duration now) {
  return {now, now + kFirstWaitReportAfter, now + kNewnessCheckInterval};
}

AdmissionStep NextAdmissionStep(AdmissionWait wait, const AdmissionFacts& facts,
                                absl::Duration now) {
  if (!wait.check_at) wait.check_at = now + kNewnessCheckInterval;
  if (facts.is_removed) wait.stop_at = std::min(wait.stop_at, now + kRemovedPatience);

  if (facts.has_unrecorded_cause) {
    wait.report_at = now;
    return {AdmissionAction::kRecordOutdated, wait};
  }
  if (facts.has_lost_conflict && now >= wait.began + kConflictPatience) {
    return {AdmissionAction::kFailOnConflict, wait};
  }
  if (facts.is_bootstrapping && now >= *wait.check_at) {
    wait.check_at.reset();
    return {AdmissionAction::kCheckIsNew, wait};
  }
  if (now >= wait.report_at) {
    wait.report_at = now + kWaitReportInterval;
    const bool has_waited_long = now >= wait.began + kWaitReportInterval;
    return {has_waited_long ? AdmissionAction::kReportAndAdvise : AdmissionAction::kReport, wait};
  }
  return {now >= wait.stop_at ? AdmissionAction::kStop : AdmissionAction::kWait, wait};
}

}  // namespace stele::server
