#include "src/stele/status/activity.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "src/base/text/printable.h"
#include "src/command/grants.h"

namespace stele::status {
namespace {

using ActivityRows = google::protobuf::RepeatedPtrField<stelepb::ActivityRow>;

void AddRow(const stelepb::ActivityRow& row, stelepb::ActivityRow* sum) {
  const double rate = sum->per_second() + row.per_second();
  if (rate <= 0) return;
  sum->set_name(row.name());
  sum->set_p50_us(std::llround((static_cast<double>(sum->p50_us()) * sum->per_second() +
                                static_cast<double>(row.p50_us()) * row.per_second()) /
                               rate));
  sum->set_p99_us(std::max(sum->p99_us(), row.p99_us()));
  sum->set_per_second(rate);
}

void AddRows(const ActivityRows& rows, ActivityRows* sums) {
  for (const stelepb::ActivityRow& row : rows) {
    const auto same =
        std::find_if(sums->begin(), sums->end(),
                     [&](const stelepb::ActivityRow& sum) { return sum.name() == row.name(); });
    AddRow(row, same == sums->end() ? sums->Add() : &*same);
  }
  std::stable_sort(sums->pointer_begin(), sums->pointer_end(),
                   [](const stelepb::ActivityRow* a, const stelepb::ActivityRow* b) {
                     return a->per_second() > b->per_second();
                   });
}

nlohmann::json RowJson(const stelepb::ActivityRow& row) {
  return {{"name", text::Printable(row.name())},
          {"per_second", row.per_second()},
          {"p50_us", row.p50_us()},
          {"p99_us", row.p99_us()}};
}

}  // namespace

nlohmann::json ActivityJson(const stelepb::ActivityResponse& activity) {
  const auto rows_json = [](const ActivityRows& rows) {
    nlohmann::json list = nlohmann::json::array();
    for (const stelepb::ActivityRow& row : rows) list.push_back(RowJson(row));
    return list;
  };
  return {{"window_ms", activity.window_ms()},
          {"total", RowJson(activity.total())},
          {"methods", rows_json(activity.methods())},
          {"prefixes", rows_json(activity.prefixes())},
          {"clients", rows_json(activity.clients())}};
}

stelepb::ActivityResponse SumActivity(const std::vector<stelepb::ActivityResponse>& members) {
  stelepb::ActivityResponse sum;
  for (const stelepb::ActivityResponse& member : members) {
    sum.set_window_ms(std::max(sum.window_ms(), member.window_ms()));
    AddRow(member.total(), sum.mutable_total());
    AddRows(member.methods(), sum.mutable_methods());
    AddRows(member.prefixes(), sum.mutable_prefixes());
    AddRows(member.clients(), sum.mutable_clients());
  }
  return sum;
}

absl::StatusOr<stelepb::ActivityResponse> ClusterActivity(const Surveyor& surveyor,
                                                          const Survey& survey) {
  std::vector<stelepb::ActivityResponse> members;
  absl::Status failure = absl::UnavailableError("no member answers");
  for (const MemberState& member : survey.members) {
    if (!member.report || !ServesClients(member)) continue;
    absl::StatusOr<stelepb::ActivityResponse> activity =
        client::Activity(surveyor.CallerOf(member));
    if (activity.ok()) {
      members.push_back(*std::move(activity));
    } else {
      failure = cli::WithRootAdvice(activity.status());
    }
  }
  if (members.empty()) return failure;
  return SumActivity(members);
}

}  // namespace stele::status
