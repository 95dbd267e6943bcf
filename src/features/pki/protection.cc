#include "src/features/pki/protection.h"

#include <algorithm>
#include <cstdio>

#include "spdlog/spdlog.h"
#include "src/base/finalization.h"
#include "src/base/monotonic_time.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/setting_names.h"
#include "src/features/pki/adoption.h"
#include "src/features/pki/initial_auth.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

bool IsAuthDecided(const storage::ReadView& view) {
  return FindSetting(view, pki::kAuthInitializedSetting).has_value();
}

// kubeadm's etcd admits clients by their certificates and has no users. Authentication needs the
// user root, so that user shows that it was intended, as does a user who is meant to have limits.
bool ReliesOnCertificates(const storage::ReadView& view) {
  return view.follow().plan().source_needs_certificate() &&
         std::ranges::all_of(view.auth().users(), [](const auto& each) {
           return each.first != storage::kRootName &&
                  storage::AuthState::HasRole(*each.second, storage::kRootName);
         });
}

// Those that a restored backup has brought along do not count.
bool HasOtherAuthorities(const storage::ReadView& view, const Protection::Dependencies& deps) {
  const auto known = pki::Registry::Of(view.Settings(pki::kAuthoritiesSetting)).authorities;
  return known.cluster_id() == deps.replica.facts->cluster_id() &&
         KeysOf(deps.pki->state(), known.current()) == nullptr;
}

}  // namespace

bool LacksProtection(const storage::ReadView& view, bool manages_certificates) {
  return IsAdoptionUnfinished(view) || (manages_certificates && !view.auth().enabled() &&
                                        !IsAuthDecided(view) && !ReliesOnCertificates(view));
}

// They get the cluster's ID when they are published, which is after Prepare.
bool Protection::HasNewAuthorities() const {
  return deps_.pki != nullptr && deps_.pki->state().authorities().cluster_id() == 0;
}

absl::Status Protection::CheckNewAuthorities() const {
  if (!HasNewAuthorities()) return absl::OkStatus();
  const Reader::View view = deps_.replica.reader->Serializable();
  absl::Status status;
  if (IsAdopting(deps_.pki->state()) &&
      !storage::IsFinalizedFor(storage::ApplyRule::kRevocations, *view)) {
    status = NotFinalizedError("--adopt");
  } else if (view->Members().size() > 1 && HasOtherAuthorities(*view, deps_)) {
    status = absl::FailedPreconditionError(
        "--init: the cluster has CAs already; replace the flag with --join and a token from "
        "`stele member invite`");
  }
  // Nothing depends on these CAs, and the next start must not take them for the cluster's.
  if (!status.ok()) std::remove((deps_.pki->directory() + "/state").c_str());
  return status;
}

absl::Status Protection::Prepare() const {
  const BlockingReplica& replica = deps_.replica;
  const Reader::View view = replica.reader->Serializable();
  absl::Status status = deps_.pki == nullptr ? LeaveAdoption(replica) : absl::OkStatus();
  if (HasNewAuthorities()) {
    const bool has_others = HasOtherAuthorities(*view, deps_);
    if (has_others && view->Members().size() > 1) return absl::AbortedError("it has CAs already");
    // The only member has lost its pki directory.
    if (has_others) status = replica.Remove(pki::kAuthoritiesSetting);
    if (FindSetting(*view, pki::kAdoptionSetting)) {
      status.Update(replica.Remove(pki::kAdoptionSetting));
    }
  }
  // A follower has the users of its source.
  return status.ok() && storage::ServesAlone(view->follow().plan()) ? PrepareAuth(*view) : status;
}

absl::Status Protection::PrepareAuth(const storage::ReadView& view) const {
  const BlockingReplica& replica = deps_.replica;
  const std::string mark = pki::MemberSetting(pki::kRanOpenPrefix, replica.facts->member_id());
  const bool ran_open = FindSetting(view, mark).has_value();
  const bool has_password = !deps_.root_password_hash.empty();
  if (deps_.pki == nullptr && !has_password) {
    // If the flag returns, it is newer than the decision to turn authentication off. A member
    // that cannot write must still start.
    if (!view.auth().enabled() && IsAuthDecided(view) && !ran_open) {
      replica.Put(mark, "").IgnoreError();
    }
    return absl::OkStatus();
  }
  // During an adoption, members without the CAs still serve the former clients.
  const bool is_postponed = !has_password && IsAdopting(deps_.pki->state());
  const bool has_copied_pki =
      deps_.pki != nullptr && !deps_.origin.keeps_force_flag &&
      deps_.pki->state().authorities().cluster_id() != replica.facts->cluster_id();
  const bool is_newly_asked = HasNewAuthorities() || deps_.origin.IsNewlyRestored() || ran_open ||
                              ((has_password || has_copied_pki) && !IsAuthDecided(view));
  absl::Status status;
  if (is_newly_asked && !is_postponed) status = EnableAuth(replica, deps_.root_password_hash);
  return status.ok() && ran_open ? replica.Remove(mark) : status;
}

absl::Status Protection::FollowAdoption() const {
  if (deps_.pki == nullptr || !IsAdopting(deps_.pki->state())) return absl::OkStatus();
  const absl::StatusOr<bool> is_finished = AdvanceAdoption(deps_.replica);
  if (!is_finished.value_or(false)) return is_finished.status();
  deps_.close_former_transport();
  spdlog::info("all members have adopted managed TLS: this one now accepts nothing else");
  return deps_.pki->Update([](stelepb::Enrolment* state) { state->set_has_adopted(true); });
}

void Protection::Watch() {
  Warn(*deps_.replica.reader->Serializable());
  if (deps_.pki == nullptr) return;
  watch_ =
      std::make_unique<RepeatingTask>(deps_.replica.host, "cannot follow the cluster's protection",
                                      absl::Milliseconds(500), [this] { return RunOnce(); });
}

absl::Status Protection::RunOnce() {
  absl::Status status = FollowAdoption();
  const Reader::View view = deps_.replica.reader->Serializable();
  if (MonotonicNow() >= next_warning_ && LacksProtection(*view, true)) Warn(*view);
  // An operator has enabled it, so disabling it later is a decision too. A follower's users are its
  // source's.
  if (view->auth().enabled() && !IsAuthDecided(*view) &&
      storage::ServesAlone(view->follow().plan())) {
    status.Update(deps_.replica.Put(pki::kAuthInitializedSetting, ""));
  }
  if (!deps_.pki->state().belongs_with_others() && view->Members().size() > 1) {
    status.Update(deps_.pki->Update([](auto* state) { state->set_belongs_with_others(true); }));
  }
  return status;
}

void Protection::Warn(const storage::ReadView& view) {
  next_warning_ = MonotonicNow() + absl::Hours(1);
  const bool is_managed = deps_.pki != nullptr;
  if (IsAdoptionUnfinished(view)) {
    spdlog::warn(
        "the cluster is not protected by managed TLS until all members have been restarted with "
        "--adopt; `stele status` names those that are left");
  } else if (LacksProtection(view, is_managed) && !storage::ServesAlone(view.follow().plan())) {
    spdlog::warn(
        "authentication is off, as in the followed cluster, so every client certificate can do "
        "anything");
  } else if (LacksProtection(view, is_managed)) {
    spdlog::warn(
        "authentication is off although the cluster was started with --init, so every client "
        "certificate can do anything; run `stele cluster auth on`, or `stele cluster auth off` to "
        "confirm it");
  } else if (!view.auth().enabled() && is_managed && !IsAuthDecided(view)) {
    spdlog::info(
        "authentication is off, as in the source, which required only client certificates");
  } else if (!view.auth().enabled() && (is_managed || !deps_.root_password_hash.empty())) {
    spdlog::info("authentication stays off, because an operator has turned it off");
  }
}

}  // namespace stele::server
