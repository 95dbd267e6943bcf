#include "src/features/follow/access_guard.h"

#include <string>

#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/follow/switch_rules.h"

namespace stele::server {
namespace {

bool SharesDataWithSource(const stelepb::FollowPlan& plan) {
  return plan.phase() == stelepb::FollowPlan::FOLLOWING || HoldsRequests(plan) ||
         ShipsToSource(plan);
}

// Whether the source requires a client certificate. A refused handshake can look like any other
// broken connection, so it counts only if it repeats while calls with the certificate work.
absl::StatusOr<bool> NeedsCertificate(const FollowMember& member) {
  constexpr int kHandshakes = 3;
  for (int i = 0; i < kHandshakes; ++i) {
    if (member.source->AnswersWithoutCertificate()) return false;
    STELE_TRY(member.SourceStatus().status());
  }
  return true;
}

}  // namespace

absl::Status MoreOpenThanSourceError() {
  return absl::FailedPreconditionError(
      "--follow: the source admits only clients with a certificate, but anyone could use it "
      "through "
      "this member. Add --init, or listen only on https with --client-cert-auth and "
      "--trusted-ca-file. If only trusted clients can reach this member, add "
      "--follow-admit-anyone");
}

bool AccessGuard::IsExposed(const storage::ReadView& view) const {
  return is_open_ && !view.auth().enabled() && SharesDataWithSource(view.follow().plan());
}

bool AccessGuard::IsReportInDoubt() const {
  const Reader::View view = member_.View();
  const stelepb::FollowPlan plan = view->follow().plan();
  return expects_auth_ && !view->auth().enabled() && SharesDataWithSource(plan) &&
         !plan.has_source_needs_certificate();
}

absl::Status AccessGuard::TrySource() const {
  const absl::StatusOr<bool> needs = NeedsCertificate(member_);
  if (!needs.ok()) return needs.status();
  // A member without a certificate has tried nothing yet, and may be refused itself.
  if (!*needs && member_.Plan().source_needs_certificate()) {
    STELE_TRY(member_.SourceStatus().status());
  }
  return member_.Amend([&needs](stelepb::FollowPlan* plan) {
    plan->set_source_needs_certificate(*needs);
    return true;
  });
}

absl::Status AccessGuard::Prepare() {
  if (IsExposed(*member_.View())) {
    const absl::Status tried = TrySource();
    const stelepb::FollowPlan plan = member_.Plan();
    if (plan.source_needs_certificate()) return MoreOpenThanSourceError();
    if (!plan.has_source_needs_certificate()) {
      return Prefix(
          "--follow: cannot find out whether the source requires certificates; to serve "
          "without them anyway, add --follow-admit-anyone: ",
          tried);
    }
  } else if (IsReportInDoubt()) {
    TrySource().IgnoreError();  // Recheck repeats it
  }
  is_serving_ = true;
  return absl::OkStatus();
}

// etcd logs each refused handshake, so a refusal is not tried again.
absl::Status AccessGuard::Recheck() const {
  const stelepb::FollowPlan plan = member_.Plan();
  const bool is_due = is_open_ && SharesDataWithSource(plan) && !plan.source_needs_certificate();
  return is_due || IsReportInDoubt() ? TrySource() : absl::OkStatus();
}

void AccessGuard::Enforce() const {
  const Reader::View view = member_.View();
  if (!is_serving_ || !IsExposed(*view) || !view->follow().plan().source_needs_certificate()) {
    return;
  }
  spdlog::critical("{}", std::string(MoreOpenThanSourceError().message()));
  member_.replica.host->Exit();
}

}  // namespace stele::server
