// How apply may change from one release to the next although members are upgraded one after the
// other, and although a log is applied again after an upgrade: the entry itself says by which rules
// it was meant (Command.apply_rule), and its proposer takes no newer ones than every member has
// announced to know (docs/internals/store.md, "New rules").
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "proto/command.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

enum class ApplyRule : std::uint32_t {
  kFirst = 0,  // as release 0.1.0
  // What the ranges of a transaction that writes answer together is bounded; the cluster has a
  // history id.
  kAnswersBounded = 1,
  // The digest has no names of members that never started: each founder has them from its own
  // flags.
  kNamesAnnounced = 2,
  // Commands carry a time, and changes are stored with it and their user (store format 3).
  kChangesStamped = 3,
  // The cluster has settings, and changes may carry a message (store format 4).
  kSettings = 4,
  // Certificates can be revoked, and the cluster can follow another (store format 5). The first
  // rule that waits for finalization.
  kRevocations = 5,
  // Large transactions are compressed in the log (store format 6).
  kPackedTxns = 6,
  // Access ends with a member or a user, and an archive has one declared writer (store format 7).
  kSafeDefaults = 7,
};
// What this program announces.
inline constexpr auto kNewestApplyRule = ApplyRule::kSafeDefaults;

// Whether a transaction fails if its ranges return more than 64 MiB together.
inline bool MeasuresRanges(ApplyRule rule) {
  return rule >= ApplyRule::kAnswersBounded && rule < ApplyRule::kSafeDefaults;
}

// The newest rule that the cluster may use. Rules up to 4 need no finalization.
inline ApplyRule AllowedApplyRule(const ReadView& view) {
  return std::max(ApplyRule::kSettings, static_cast<ApplyRule>(view.finalized_rule()));
}

// Whether the cluster may use the formats that came with `rule`. A feature names its own rule, so
// that it keeps working from a later upgrade until `stele cluster finalize`.
inline bool IsFinalizedFor(ApplyRule rule, const ReadView& view) {
  return AllowedApplyRule(view) >= rule;
}

// The newest rule that all members know, as far as the member `self` can tell by its view: an older
// program has not noted what others announced, so this may be too old, never too new. Members that
// never started have applied nothing yet.
inline ApplyRule CommonApplyRule(const ReadView& view, std::uint64_t self) {
  const std::map<std::uint64_t, std::uint32_t> rules = view.ApplyRules();
  auto common = static_cast<std::uint32_t>(kNewestApplyRule);
  for (const stelepb::MemberRecord& member : view.Members()) {
    if (member.id() == self || member.boot_epoch() == 0) continue;
    const auto rule = rules.find(member.id());
    common = std::min(common, rule == rules.end() ? 0 : rule->second);
  }
  return static_cast<ApplyRule>(common);
}

}  // namespace stele::storage
