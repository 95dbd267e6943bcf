#include "src/stele/service/service_survey.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "absl/time/clock.h"
#include "src/base/status_macros.h"

namespace stele::service {
namespace {

constexpr absl::Duration kGoneAreShown = absl::Minutes(15);
constexpr int kStampLookupsMax = 500;

absl::Status LookUpStamp(const client::Caller& caller, const Entry& entry, Stamp& stamp) {
  stelepb::HistoryRequest request;
  request.set_key(entry.key);
  request.set_min_revision(entry.mod_revision);
  request.set_max_revision(entry.mod_revision);
  const auto history = client::History(caller, request);
  if (history.ok() && !history->changes().empty()) stamp = StampOf(history->changes(0));
  return history.status();
}

absl::Status LookUpEnd(const client::Caller& caller, const std::string& record_key,
                       ServiceSurvey& survey) {
  stelepb::HistoryRequest request;
  request.set_key(kHealthRoot + record_key);
  request.set_max_revision(survey.revision);
  request.set_limit(1);
  request.set_with_values(true);
  const auto history = client::History(caller, request);
  if (history.ok() && !history->changes().empty()) {
    survey.keys.NoteEnd(request.key(), EndOf(history->changes(0)));
  }
  return history.status();
}

absl::Status ReadHistory(const client::Caller& caller, bool reads_stamps, ServiceSurvey& survey) {
  const auto recent = ReadRecentChanges(caller, survey, absl::Now() - kGoneAreShown, 50);
  if (!recent.ok() || recent->is_unsupported) return recent.status();
  for (const stelepb::Change& change : recent->changes) {
    const mvccpb::KeyValue& kv = change.kv();
    if (change.type() == stelepb::Change::DELETE) survey.keys.NoteEnd(kv.key(), EndOf(change));
    const auto found = survey.keys.instances.find(survey.keys.RecordKeyOf(kv.key()));
    if (found == survey.keys.instances.end()) continue;
    const auto is_current = [&kv](const std::optional<Entry>& entry) {
      return entry && entry->key == kv.key() && entry->mod_revision == kv.mod_revision();
    };
    if (is_current(found->second.record)) found->second.record_stamp = StampOf(change);
    if (is_current(found->second.drain)) found->second.drain_stamp = StampOf(change);
  }
  absl::Status status;
  int lookups = reads_stamps ? kStampLookupsMax : 0;
  const auto complete = [&](const std::optional<Entry>& entry, Stamp& stamp) {
    if (entry && !stamp.time && status.ok() && lookups-- > 0) {
      status = LookUpStamp(caller, *entry, stamp);
    }
  };
  for (auto& [key, keys] : survey.keys.instances) {
    complete(keys.drain, keys.drain_stamp);
    const bool has_ended_long_ago = keys.expected && !keys.record && !keys.report && !keys.end;
    if (has_ended_long_ago && status.ok() && lookups-- > 0) status = LookUpEnd(caller, key, survey);
  }
  for (auto& [key, keys] : survey.keys.instances) {
    const bool says_when =
        keys.report && text::Json::parse(*keys.report->value, nullptr, /*allow_exceptions=*/false)
                           .contains("since");
    if (!says_when) complete(keys.record, keys.record_stamp);
  }
  return status;
}

bool Covers(const std::vector<client::KeyRange>& ranges, const std::string& key) {
  return std::ranges::any_of(ranges, [&key](const client::KeyRange& range) {
    return range.key <= key && key < range.end;
  });
}

// For each service whose records the user may read, but not its reports.
std::vector<cli::KeyGrant> MissingReportGrants(const VisibleKeys& records,
                                               const VisibleKeys& reports,
                                               const std::string& folder) {
  std::vector<cli::KeyGrant> missing;
  for (const client::KeyRange& range : records.ranges) {
    const std::string prefix = kHealthRoot + std::max(range.key, folder);
    if (!Covers(reports.ranges, prefix) && !Covers(reports.ranges, prefix + "/")) {
      missing.push_back(cli::KeyGrant::Read(prefix));
    }
  }
  return missing;
}

absl::StatusOr<ServiceSurvey> SurveyOnce(const client::Caller& caller,
                                         const SurveyOptions& options) {
  const std::string prefix = ServicePrefix(options.domain) + options.service;
  const std::string folder = options.service.empty() ? prefix : prefix + "/";
  STELE_TRY_ASSIGN(const VisibleKeys records, ReadVisible(caller, prefix));
  const bool has_service = std::ranges::any_of(records.ranges, [&](const client::KeyRange& range) {
    return range.key < client::PrefixRangeEnd(folder) && range.end > folder;
  });
  if (!has_service) {
    return cli::WithGrantAdvice(cli::DeniedError(), {cli::KeyGrant::Read(folder),
                                                     cli::KeyGrant::Read(kHealthRoot + folder)});
  }
  ServiceSurvey survey = {{options.domain}, records.keys.revision};
  STELE_TRY_ASSIGN(const auto reports, ReadVisible(caller, kHealthRoot + prefix, survey.revision));
  STELE_TRY_ASSIGN(const auto hosts, ReadVisible(caller, kHostDrainsPrefix, survey.revision));
  for (const VisibleKeys* visible : {&records, &reports, &hosts}) {
    for (const Entry& entry : visible->keys.entries) survey.keys.Set(entry);
    std::ranges::copy(visible->ranges, std::back_inserter(survey.ranges));
  }
  survey.keys.has_host_drains = hosts.is_whole;
  survey.is_partial = !records.is_whole;
  survey.missing = MissingReportGrants(records, reports, folder);
  STELE_TRY(ReadHistory(caller, options.reads_stamps, survey));
  // Without its record, a ready instance would look like one that is not.
  std::erase_if(survey.keys.instances,
                [&survey](const auto& each) { return !survey.MayRead(each.first); });
  survey.instances = JudgeInstances(survey.keys, survey.problems);
  return survey;
}

}  // namespace

bool ServiceSurvey::MayRead(const std::string& key) const { return Covers(ranges, key); }

absl::StatusOr<ServiceSurvey> SurveyServices(const client::Caller& caller,
                                             const SurveyOptions& options) {
  absl::StatusOr<ServiceSurvey> survey = SurveyOnce(caller, options);
  // A compaction has passed the revision between two reads.
  if (absl::IsOutOfRange(survey.status())) survey = SurveyOnce(caller, options);
  if (!survey.ok() || options.service.empty() ||
      !Select(survey->instances, {options.service}).empty()) {
    return survey;
  }
  // Keys of any spelling count for a name, and a hint needs the other names.
  absl::StatusOr<ServiceSurvey> all =
      SurveyOnce(caller, {options.domain, "", options.reads_stamps});
  if (!all.ok()) return survey;
  all->missing = survey->missing;
  return all;
}

absl::StatusOr<RecentChanges> ReadRecentChanges(const client::Caller& caller,
                                                const ServiceSurvey& survey, absl::Time since,
                                                int calls_max) {
  constexpr std::int64_t kPage = 1000;
  RecentChanges recent;
  for (const client::KeyRange& range : survey.ranges) {
    stelepb::HistoryRequest request;
    request.set_key(range.key);
    request.set_range_end(range.end);
    request.set_max_revision(survey.revision);
    request.set_since_ms(absl::ToUnixMillis(since));
    request.set_limit(kPage);
    request.set_with_values(true);
    std::int64_t oldest = survey.revision;
    int calls = 0;
    do {
      absl::StatusOr<stelepb::HistoryResponse> page = client::History(caller, request);
      recent.is_unsupported = absl::IsUnimplemented(page.status());
      if (recent.is_unsupported) return recent;
      if (!page.ok()) return page.status();
      for (stelepb::Change& change : *page->mutable_changes()) {
        oldest = change.kv().mod_revision();
        recent.changes.push_back(std::move(change));
      }
      recent.complete_from = std::max(recent.complete_from, page->compact_revision() + 1);
      request.set_page(page->next_page());
    } while (!request.page().empty() && ++calls < calls_max);
    if (!request.page().empty()) recent.complete_from = std::max(recent.complete_from, oldest + 1);
  }
  std::ranges::stable_sort(recent.changes, std::greater<>(),
                           [](const stelepb::Change& each) { return each.kv().mod_revision(); });
  return recent;
}

Stamp StampOf(const stelepb::Change& change) {
  if (change.time_ms() == 0) return {};
  return {absl::FromUnixMillis(change.time_ms()), change.user()};
}

End EndOf(const stelepb::Change& change) {
  const End::Cause cause = change.cause() == stelepb::Change::LEASE_EXPIRED ? End::Cause::kExpired
                           : change.cause() == stelepb::Change::LEASE_REVOKED
                               ? End::Cause::kRevoked
                               : End::Cause::kDeleted;
  return {cause, StampOf(change), change.kv().mod_revision(), change.prev_kv().value()};
}

}  // namespace stele::service
