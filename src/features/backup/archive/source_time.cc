#include "src/features/backup/archive/source_time.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/base/text/time_text.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::archive {
namespace {

std::string SpanTimeText(std::int64_t time_ms) {
  return text::TimeText(absl::FromUnixMillis(time_ms));
}

std::string SpanText(const stelepb::UnconfirmedSpan& span) {
  return absl::StrCat("between ", span.from_ms() == 0 ? "its start" : SpanTimeText(span.from_ms()),
                      " and ", span.to_ms() == 0 ? "now" : SpanTimeText(span.to_ms()));
}

}  // namespace

bool HasOpenSpan(const stelepb::FollowPlan& plan) {
  return !plan.unconfirmed().empty() && plan.unconfirmed().rbegin()->to_ms() == 0;
}

std::optional<std::int64_t> ConfirmedMs(const storage::ReadView& view, std::int64_t seen_ms) {
  const stelepb::FollowPlan& plan = view.follow().plan();
  if (storage::ServesAlone(plan) || plan.keeps_source()) return std::nullopt;
  if (HasOpenSpan(plan)) return plan.unconfirmed().rbegin()->from_ms();
  stelepb::RevisionAtResponse newest;
  view.RevisionAt(INT64_MAX, &newest).IgnoreError();
  return std::max({seen_ms, plan.confirmed_ms(), newest.time_ms()});
}

void OpenSpan(std::int64_t from_ms, std::int64_t first_revision, std::int64_t compact_revision,
              stelepb::FollowPlan* plan) {
  constexpr int kSpansMax = 32;
  auto& spans = *plan->mutable_unconfirmed();
  // The archive finds the spans of compacted revisions in its own log.
  if (spans.size() >= kSpansMax && spans[0].last_revision() < compact_revision) {
    spans.erase(spans.begin());
  } else if (spans.size() >= kSpansMax) {
    const auto distance = [&spans](int i) { return spans[i].from_ms() - spans[i - 1].to_ms(); };
    int nearest = 1;
    for (int i = 2; i < spans.size(); ++i) nearest = distance(i) < distance(nearest) ? i : nearest;
    spans[nearest - 1].set_to_ms(spans[nearest].to_ms());
    spans[nearest - 1].set_last_revision(spans[nearest].last_revision());
    spans.erase(spans.begin() + nearest);
  }
  stelepb::UnconfirmedSpan& span = *spans.Add();
  span.set_from_ms(from_ms);
  span.set_first_revision(first_revision);
}

absl::Status CheckOutside(const stelepb::UnconfirmedSpan& span, std::int64_t time_ms) {
  if (time_ms <= span.from_ms() || (span.to_ms() != 0 && time_ms >= span.to_ms())) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the state of the followed cluster is unknown ", SpanText(span),
      ", because this cluster was cut off from it or behind; the last revision before that is ",
      span.first_revision() - 1));
}

absl::Status CheckConfirmed(const storage::ReadView& view, std::int64_t seen_ms,
                            std::int64_t time_ms) {
  absl::Status status;
  for (const auto& span : view.follow().plan().unconfirmed()) {
    status.Update(CheckOutside(span, time_ms));
  }
  const std::optional<std::int64_t> confirmed_ms = ConfirmedMs(view, seen_ms);
  if (!status.ok() || !confirmed_ms || time_ms <= *confirmed_ms + kSourceLagMaxMs) return status;
  stelepb::UnconfirmedSpan rest;
  rest.set_from_ms(*confirmed_ms);
  rest.set_first_revision(view.current_revision() + 1);
  return CheckOutside(rest, time_ms);
}

std::string LateChangesNote(const stelepb::FollowPlan& plan, const stelepb::HistoryResponse& page) {
  std::string note;
  for (const stelepb::UnconfirmedSpan& span : plan.unconfirmed()) {
    const auto is_within = [&span](const stelepb::Change& change) {
      return span.first_revision() <= change.kv().mod_revision() &&
             change.kv().mod_revision() <= span.last_revision();
    };
    if (std::ranges::none_of(page.changes(), is_within)) continue;
    absl::StrAppend(&note, note.empty() ? "" : " ", "Revisions ", span.first_revision(), " to ",
                    span.last_revision(), " arrived late; they were written ", SpanText(span), ".");
  }
  return note;
}

}  // namespace stele::archive
