#include "src/fleet/update/records.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/update/version.h"

namespace stele::fleet::update {

Strings NamesOf(Turn::State /*state*/) {
  return {"waiting", "updating", "soaking", "done", "failed"};
}

Strings NamesOf(Rollout::State /*state*/) {
  return {"running", "paused", "halted", "aborted", "done"};
}

Strings NamesOf(Step /*step*/) {
  return {"idle",       "downloading", "installing", "locking",   "draining",
          "activating", "rebooting",   "checking",   "reverting", "falling-back",
          "releasing",  "done",        "failed",     "cancelled"};
}

template <typename Visitor>
void Fields(Visitor& field, Order& order) {
  field("bundle", order.bundle);
  field("version", order.version);
  field("allow_downgrade", order.allow_downgrade);
  field("force_drain", order.force_drain);
  field("timeout", order.timeout);
}

template <typename Visitor>
void Fields(Visitor& field, Turn& turn) {
  field("host", turn.host);
  field("canary", turn.canary);
  field("state", turn.state);
  field("overdue", turn.overdue);
  field("since", turn.since);
}

template <typename Visitor>
void Fields(Visitor& field, Rollout& rollout) {
  field("id", rollout.id);
  field("attempt", rollout.attempt);
  field("order", rollout.order);
  field("soak", rollout.soak);
  field("max_unavailable", rollout.max_unavailable);
  field("state", rollout.state);
  field("cause", rollout.cause);
  field("turns", rollout.turns);
}

template <typename Visitor>
void Fields(Visitor& field, HostReport& report) {
  field("group", report.group);
  field("slot", report.slot);
  field("version", report.version);
  field("ticket", report.ticket);
  field("step", report.step);
  field("cause", report.cause);
  field("health", report.health);
  field("message", report.message);
}

template <typename Visitor>
void Fields(Visitor& field, Progress& progress) {
  field("step", progress.step);
  field("ticket", progress.ticket);
  field("order", progress.order);
  field("good_slot", progress.good_slot);
  field("new_slot", progress.new_slot);
  field("cause", progress.cause);
  field("boot_id", progress.boot_id);
  field("uptime", progress.uptime);
  field("other_slot_disabled", progress.is_other_slot_disabled);
  field("return_boot_id", progress.return_boot_id);
}

const Turn* Rollout::TurnOf(const std::string& host) const {
  const auto found = std::ranges::find(turns, host, &Turn::host);
  return found == turns.end() ? nullptr : &*found;
}

absl::Status Validate(const Rollout& rollout) {
  constexpr int64_t kMaxAttempt = 1'000'000;
  const std::string& url = rollout.order.bundle;
  if (!(url.starts_with("http://") || url.starts_with("https://")) || url.ends_with("://") ||
      !std::ranges::all_of(url, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError(
        absl::StrCat("the bundle ", Quoted(url), " must be an http:// or https:// URL"));
  }
  STELE_TRY(ValidateVersion(rollout.order.version));
  if (rollout.id.empty() || rollout.attempt > kMaxAttempt) {
    return absl::InvalidArgumentError("a rollout needs an id, and at most 1000000 attempts");
  }
  if (rollout.max_unavailable < 1) {
    return absl::InvalidArgumentError("max-unavailable must be 1 or more");
  }
  if (rollout.soak < absl::ZeroDuration() || rollout.soak == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError("the soak must be a duration such as 10m, or 0s");
  }
  if (rollout.order.timeout < absl::Seconds(1) || rollout.order.timeout > absl::Hours(24 * 7)) {
    return absl::InvalidArgumentError("the host timeout must be from 1s to 168h");
  }
  std::set<std::string> hosts;
  for (const Turn& turn : rollout.turns) {
    STELE_TRY(ValidateHostName(turn.host));
    if (!hosts.insert(turn.host).second) {
      return absl::InvalidArgumentError(absl::StrCat(turn.host, " has two turns"));
    }
  }
  return absl::OkStatus();
}

std::string Encode(const Rollout& rollout) { return EncodeRecord(rollout); }
std::string Encode(const HostReport& report) { return EncodeRecord(report); }
std::string Encode(const Progress& progress) { return EncodeRecord(progress); }

absl::StatusOr<Rollout> DecodeRollout(std::string_view text) {
  absl::StatusOr<Rollout> rollout = DecodeRecord<Rollout>(text);
  if (!rollout.ok()) return rollout;
  STELE_TRY(Validate(*rollout));
  return rollout;
}

absl::StatusOr<HostReport> DecodeHostReport(std::string_view text) {
  return DecodeRecord<HostReport>(text);
}

absl::StatusOr<Progress> DecodeProgress(std::string_view text) {
  return DecodeRecord<Progress>(text);
}

std::string NameOf(Step step) { return NamesOf(step).at(static_cast<size_t>(step)); }
std::string NameOf(Turn::State state) { return NamesOf(state).at(static_cast<size_t>(state)); }
std::string NameOf(Rollout::State state) { return NamesOf(state).at(static_cast<size_t>(state)); }

}  // namespace stele::fleet::update
