// Writes, each of which is previewed first. A commit names a preview, so it writes exactly what the
// user was shown, and only if the keys are still as they were then.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "absl/time/clock.h"
#include "src/stele/config/change_plan.h"
#include "src/stele/console/wire.h"

namespace stele::console {

// A preview is {plan, summary, total, changes: [{key, type, diff, is_cut, last_change}], skipped,
// skipped_total}. It lists only the first keys, and creations last, because they lose nothing. If
// the server would refuse the change, it has "refusal" in place of "plan". Thread-safe.
class Plans {
 public:
  // Without `allows_writes`, the server is not asked whether it would take a change.
  Plans(const client::Caller& caller, bool allows_writes)
      : caller_(caller), allows_writes_(allows_writes) {}

  // {key, is_prefix, to, zone, utc_offset, includes_leased} -> a preview, the revision that `to`
  // names as "target", and "asked_ms" and "written_ms" as in client::Target. `to` is read in the
  // IANA zone `zone`, or at `utc_offset` ("-05:00") if this host lacks that, or else in the host's.
  // "authors": [{user, count}] has all users whose changes it takes back.
  Answer PreviewRevert(Fields& fields);
  // {key, is_prefix, revision, skips_conflicts} -> a preview of `stele undo`, with "conflicts", the
  // lines about keys that have changed again. These are a refusal unless they are skipped.
  Answer PreviewUndo(Fields& fields);
  // {key, value or deletes, mod_revision, is_json, is_yaml} -> a preview. Aborted: `mod_revision`
  // is given, and the key has another. The last two check the value, and JSON also gets the style
  // of the stored one.
  Answer PreviewEdit(Fields& fields);
  // {plan, message} -> {revision, warning}. Aborted: the keys have changed since the preview.
  Answer Commit(Fields& fields);

 private:
  using LastChanges = std::map<std::string, stelepb::Change>;

  // Keeps the plan for a commit, and forgets the oldest. `range` is what the user has chosen.
  // `command` makes the same change, in case that it is too large.
  Json Offer(client::ChangePlan plan, const client::KeyRange& range,
             const values::ViewOptions& view, const std::string& command = "",
             const LastChanges& last = {});

  const client::Caller caller_;
  const bool allows_writes_;
  std::mutex mutex_;  // for the members below
  // Starts at the time, so that a preview of an earlier console never names a plan of this one.
  std::int64_t last_id_ = absl::ToUnixMicros(absl::Now());
  std::map<std::int64_t, client::ChangePlan> plans_;
};

}  // namespace stele::console
