#include "src/stele/console/plans.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/grants.h"
#include "src/command/own_connection.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/last_changes.h"
#include "src/stele/config/point.h"
#include "src/stele/config/undo_plan.h"
#include "src/stele/console/key_calls.h"
#include "src/stele/values/json_text.h"

namespace stele::console {
namespace {

constexpr std::size_t kPlansKept = 8;
constexpr std::size_t kKeysPreviewed = 100;

absl::StatusOr<absl::TimeZone> BrowserZone(Fields& fields) {
  if (!fields.Has("zone") && !fields.Has("utc_offset")) return client::LocalZone();
  // LoadTimeZone would also open a path.
  const std::string name = fields.Text("zone");
  const bool is_name = !name.empty() && name[0] != '/' && std::ranges::all_of(name, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '/' || c == '_' || c == '-' ||
           c == '+';
  });
  absl::TimeZone zone;
  if (is_name && absl::LoadTimeZone(name, &zone)) return zone;
  absl::Time midnight;
  if (!absl::ParseTime("%Ez", fields.Text("utc_offset"), &midnight, nullptr)) {
    return absl::InvalidArgumentError(R"("zone" is unknown, and "utc_offset" is not like -05:00)");
  }
  return absl::FixedTimeZone(static_cast<int>(-absl::ToUnixSeconds(midnight)));
}

absl::Status WithBatchCommand(const absl::Status& status, const std::string& command) {
  if (command.empty() || !client::IsTooLargeForOneRevision(status)) return status;
  return absl::ResourceExhaustedError(absl::StrCat(status.message(), ", or run `stele ", command,
                                                   " --batch-size 1000", cli::OwnConnectionWords(),
                                                   "`, which is not atomic"));
}

absl::Status RefuseNeighbours(Fields& fields) {
  if (!fields.Flag("is_prefix")) return absl::OkStatus();
  const absl::Status status = history::RefuseOpenPrefix(fields.Bytes("key"));
  return status.ok() ? status : absl::InvalidArgumentError(status.message());
}

// What overwrites or deletes comes first, and among those the latest writes.
std::vector<const client::KeyChange*> InOrderOfLoss(const client::ChangePlan& plan) {
  std::vector<const client::KeyChange*> changes;
  changes.reserve(plan.changes.size());
  for (const client::KeyChange& change : plan.changes) changes.push_back(&change);
  std::ranges::stable_sort(changes, std::greater(), [](const client::KeyChange* change) {
    return change->before ? change->before->mod_revision() : 0;
  });
  return changes;
}

}  // namespace

Json Plans::Offer(client::ChangePlan plan, const client::KeyRange& range,
                  const values::ViewOptions& view, const std::string& command,
                  const LastChanges& last) {
  Json preview = {{"summary", history::PlanSummary(plan)},
                  {"total", plan.changes.size()},
                  {"changes", Json::array()},
                  {"skipped_total", plan.skipped.size()},
                  {"skipped", Json::array()}};
  for (const client::KeyChange* change : InOrderOfLoss(plan) | std::views::take(kKeysPreviewed)) {
    Json& shown = preview["changes"].emplace_back(DiffJson(*change, {"now", "afterwards"}, view));
    shown["type"] = !change->before ? "create" : change->after ? "update" : "delete";
    if (const auto found = last.find(change->key()); found != last.end()) {
      shown["last_change"] =
          history::RevisionText(found->second.kv().mod_revision(), found->second);
    }
  }
  for (const std::string& key : plan.skipped | std::views::take(kKeysPreviewed)) {
    preview["skipped"].push_back(Encoded(key));
  }
  if (plan.changes.empty()) return preview;
  const absl::Status refusal = allows_writes_ ? client::CheckPlan(caller_, plan) : absl::OkStatus();
  if (!refusal.ok()) {
    preview["refusal"] =
        std::string(cli::WithGrantAdvice(WithBatchCommand(refusal, command),
                                         {{cli::KeyGrant::Access::kReadWrite, range}})
                        .message());
    return preview;
  }
  const std::lock_guard lock(mutex_);
  preview["plan"] = ++last_id_;
  plans_[last_id_] = std::move(plan);
  if (plans_.size() > kPlansKept) plans_.erase(plans_.begin());
  return preview;
}

Answer Plans::PreviewRevert(Fields& fields) {
  const client::KeyRange range = fields.Range();
  const std::string to = fields.Text("to");
  const bool includes_leased = fields.Flag("includes_leased");
  const values::ViewOptions view = fields.View();
  const absl::StatusOr<absl::TimeZone> zone = BrowserZone(fields);
  if (!fields.status().ok()) return fields.status();
  if (!zone.ok()) return zone.status();
  STELE_TRY(RefuseNeighbours(fields));
  STELE_TRY_ASSIGN(const client::Target target, client::ResolveTarget(caller_, range, to, *zone));
  const std::string command =
      absl::StrCat("revert ", range.end.empty() ? "" : "--prefix ",
                   cli::AsArgument(fields.Bytes("key")), " --to ", target.revision);
  absl::StatusOr<client::ChangePlan> plan =
      client::PlanRevert(caller_, range, target.revision, includes_leased);
  if (!plan.ok()) return WithBatchCommand(plan.status(), command);
  std::set<std::string> keys;
  for (const client::KeyChange& change : plan->changes) keys.insert(change.key());
  const LastChanges last =
      history::LastChanges(caller_, range, std::move(keys), target.revision + 1, plan->revision);
  std::map<std::string, int> counts;
  for (const auto& [key, change] : last) ++counts[text::Printable(change.user())];
  counts.erase("");
  Json preview = Offer(*std::move(plan), range, view, command, last);
  preview["authors"] = Json::array();
  for (const auto& [user, count] : counts) {
    preview["authors"].push_back({{"user", user}, {"count", count}});
  }
  preview["target"] = target.revision;
  preview["asked_ms"] = target.asked_ms;
  preview["written_ms"] = target.written_ms;
  return preview;
}

Answer Plans::PreviewUndo(Fields& fields) {
  const client::KeyRange range = fields.Range();
  const std::int64_t revision = fields.Number("revision");
  const bool skips_conflicts = fields.Flag("skips_conflicts");
  const values::ViewOptions view = fields.View();
  if (!fields.status().ok()) return fields.status();
  STELE_TRY(RefuseNeighbours(fields));
  const std::string command =
      absl::StrCat("undo ", revision, " --prefix ", cli::AsArgument(fields.Bytes("key")));
  absl::StatusOr<client::UndoPlan> undo = client::PlanUndo(
      caller_, range, revision, /*includes_leased=*/false, client::PlanSize::kOneRevision);
  if (!undo.ok()) return WithBatchCommand(undo.status(), command);
  const std::string conflicts = client::ConflictLines(caller_, range, revision, *undo);
  Json preview = Offer(std::move(undo->plan), range, view, command);
  preview["conflicts"] = conflicts;
  if (!conflicts.empty() && !skips_conflicts) {
    preview.erase("plan");
    preview["refusal"] = "later revisions have changed the same keys; undo those first";
  }
  return preview;
}

Answer Plans::PreviewEdit(Fields& fields) {
  const client::KeyRange range = fields.Range();
  const bool deletes = fields.Flag("deletes");
  std::map<std::string, std::string> wanted;
  if (!deletes) wanted[range.key] = fields.Bytes("value");
  const std::int64_t expected = fields.Number("mod_revision");
  const bool is_json = fields.Flag("is_json") && !deletes;
  const bool is_yaml = fields.Flag("is_yaml") && !deletes;
  const values::ViewOptions view = fields.View();
  if (!fields.status().ok()) return fields.status();
  if (!range.end.empty()) return absl::InvalidArgumentError("edit one key at a time");
  if (is_yaml) STELE_TRY(CheckYamlMap(wanted[range.key]));
  if (is_json) {
    client::RangeReader stored(caller_, range, 0);
    const mvccpb::KeyValue* const kv = stored.Peek();
    STELE_TRY(kv == nullptr ? stored.status()
                            : values::AfterEditing(kv->value(), &wanted[range.key]));
  }
  absl::StatusOr<client::ChangePlan> plan =
      client::PlanValues(caller_, range, wanted, [deletes](const std::string&) { return deletes; });
  if (!plan.ok()) return plan.status();
  if (fields.Has("mod_revision") && !plan->changes.empty()) {
    const std::optional<mvccpb::KeyValue>& before = plan->changes.front().before;
    if (!before && expected != 0) {
      return absl::AbortedError("nothing was changed: another client has deleted this key");
    }
    if (before && expected == 0) return absl::AbortedError("nothing was changed: this key exists");
    if (before && before->mod_revision() != expected) {
      return absl::AbortedError(
          absl::StrCat("nothing was changed: another client has written this key in revision ",
                       before->mod_revision()));
    }
  }
  return Offer(*std::move(plan), range, view);
}

Answer Plans::Commit(Fields& fields) {
  const std::int64_t id = fields.Number("plan");
  const std::string message = fields.Text("message");
  if (!fields.status().ok()) return fields.status();
  if (const absl::Status valid = history::CheckMessage(message); !valid.ok()) {
    return absl::InvalidArgumentError(valid.message());
  }
  std::unique_lock lock(mutex_);
  const auto plan = plans_.extract(id);
  lock.unlock();
  if (plan.empty()) return absl::AbortedError("this preview has expired; preview the change again");
  plan.mapped().message = message;
  const absl::StatusOr<std::int64_t> revision = client::CommitPlan(caller_, plan.mapped());
  if (!revision.ok()) {
    return cli::WithGrantAdvice(revision.status(),
                                {{cli::KeyGrant::Access::kReadWrite, plan.mapped().range}});
  }
  return Json{{"revision", *revision}};
}

}  // namespace stele::console
