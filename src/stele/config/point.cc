#include "src/stele/config/point.h"

#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/archive_reads.h"
#include "src/command/runner.h"

namespace stele::client {
namespace {

std::string WithTime(std::int64_t revision, std::int64_t time_ms, absl::TimeZone zone) {
  return time_ms == 0 ? absl::StrCat(revision)
                      : absl::StrCat(revision, " (", TimeText(time_ms, zone), ")");
}

// 0 if the server does not know, or if the user may read none of the revision's keys.
std::int64_t TimeOfRevision(const Caller& caller, const KeyRange& range, std::int64_t revision) {
  for (const KeyRange& keys : {range, KeyRange::Prefix("")}) {
    stelepb::HistoryRequest request;
    request.set_key(keys.key);
    request.set_range_end(keys.end);
    request.set_min_revision(revision);
    request.set_max_revision(revision);
    request.set_limit(1);
    const absl::StatusOr<stelepb::HistoryResponse> found = HistoryWithArchive(caller, request);
    if (found.ok() && !found->changes().empty()) return found->changes(0).time_ms();
  }
  return 0;
}

}  // namespace

absl::StatusOr<Point> ParsePoint(const std::string& text, absl::Time now, absl::TimeZone zone) {
  if (std::int64_t revision = 0; absl::SimpleAtoi(text, &revision)) {
    if (revision > 0) return Point(revision);
  } else if (const std::optional<absl::Time> time = text::ParseTime(text, now, zone)) {
    return Point(*time);
  }
  return absl::InvalidArgumentError(
      "expected a revision (1042), a time ago (10m, 2h, 3d) or a time (\"2026-12-24 14:00\")");
}

std::string TimeText(std::int64_t time_ms, absl::TimeZone zone) {
  if (time_ms == 0) return "unknown";
  return text::TimeText(absl::FromUnixMillis(time_ms), zone);
}

std::string OutputTimeText(std::int64_t time_ms) {
  return time_ms == 0 ? TimeText(0) : cli::OutputTime(absl::FromUnixMillis(time_ms));
}

absl::StatusOr<std::int64_t> RevisionOf(const Caller& caller, const Point& point,
                                        absl::TimeZone zone) {
  if (const auto* revision = std::get_if<std::int64_t>(&point)) return *revision;
  const absl::Time time = std::get<absl::Time>(point);
  const absl::StatusOr<stelepb::RevisionAtResponse> found = RevisionAtWithArchive(caller, time);
  if (absl::IsUnimplemented(found.status())) {
    return absl::FailedPreconditionError(
        "this server does not record when keys change; name a revision instead of a time");
  }
  if (!found.ok()) return found.status();
  const std::string when = TimeText(absl::ToUnixMillis(time), zone);
  const std::string other = WithTime(found->revision(), found->time_ms(), zone);
  switch (found->outcome()) {
    case stelepb::RevisionAtResponse::FOUND:
      return found->revision();
    case stelepb::RevisionAtResponse::COMPACTED:
      return absl::OutOfRangeError(absl::StrCat(
          "the history at ", when, " is compacted; the oldest revision available is ", other));
    default:
      return absl::FailedPreconditionError(absl::StrCat(
          "the revisions around ", when, " have no recorded time; name a revision instead",
          found->revision() == 0 ? "" : absl::StrCat(", or a time from revision ", other, " on")));
  }
}

absl::StatusOr<std::int64_t> RevisionOfText(const Caller& caller, const std::string& text) {
  STELE_TRY_ASSIGN(const Point point, ParsePoint(text, absl::Now(), LocalZone()));
  return RevisionOf(caller, point);
}

absl::StatusOr<Target> ResolveTarget(const Caller& caller, const KeyRange& range,
                                     const std::string& text, absl::TimeZone zone) {
  STELE_TRY_ASSIGN(const Point point, ParsePoint(text, absl::Now(), zone));
  STELE_TRY_ASSIGN(const std::int64_t revision, RevisionOf(caller, point, zone));
  const auto* const time = std::get_if<absl::Time>(&point);
  return Target{.revision = revision,
                .asked_ms = time == nullptr ? 0 : absl::ToUnixMillis(*time),
                .written_ms = TimeOfRevision(caller, range, revision)};
}

absl::Status FutureRevisionError(std::int64_t revision, std::int64_t newest) {
  const bool may_be_seconds = revision >= 1'000'000'000 && std::in_range<std::uint32_t>(revision);
  return absl::OutOfRangeError(
      absl::StrCat("revision ", revision, " does not exist yet; the newest is ", newest,
                   may_be_seconds ? absl::StrCat("; write Unix time as @", revision) : ""));
}

absl::Status ExplainRevisionError(const Caller& caller, const KeyRange& range,
                                  std::int64_t revision, const absl::Status& status) {
  if (!absl::IsOutOfRange(status)) return status;
  const auto read_at = [&](std::int64_t at) {
    return caller.client->Range(
        GetOf(KeyRange::One(range.key), {.revision = at, .count_only = true}), caller.options);
  };
  const auto newest = read_at(0);
  if (!newest.ok()) return status;
  std::int64_t readable = newest->header().revision();
  if (revision > readable) return FutureRevisionError(revision, readable);
  // etcd's API has no call for the compact revision.
  for (std::int64_t compacted = revision; readable - compacted > 1;) {
    const std::int64_t middle = compacted + (readable - compacted) / 2;
    const absl::Status read = read_at(middle).status();
    if (!read.ok() && !absl::IsOutOfRange(read)) return status;
    (read.ok() ? readable : compacted) = middle;
  }
  return absl::OutOfRangeError(absl::StrCat(
      "revision ", revision, " is compacted; the oldest revision available is ", readable));
}

}  // namespace stele::client
