// stele fleet events: reads the history of the fleet's records, and then watches them.
#include <algorithm>
#include <list>
#include <map>
#include <mutex>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/client/watcher.h"
#include "src/command/own_grants.h"
#include "src/command/result.h"
#include "src/command/terminal.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/events.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/job_secrets.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace {

constexpr size_t kMaxPastEvents = 10'000;

// Makes the events of changes, and masks the secrets of the jobs that it has seen.
class EventReader {
 public:
  EventReader(const FleetState& state, ShownValues shown) : shown_(shown) {
    for (const auto& [name, stored] : state.jobs) {
      if (stored.job) Learn(*stored.job);
    }
  }

  template <typename Change>
  std::optional<Event> Read(const Change& change) {
    const std::string& key = change.kv().key();
    const bool is_deletion = change.type() == Change::DELETE;
    if (key.starts_with(kJobsPrefix)) {
      const absl::StatusOr<Job> job =
          DecodeJob(key.substr(sizeof(kJobsPrefix) - 1),
                    (is_deletion ? change.prev_kv() : change.kv()).value());
      if (job.ok()) Learn(*job);
    }
    return EventOf(key,
                   change.has_prev_kv() ? std::optional(change.prev_kv().value()) : std::nullopt,
                   is_deletion ? std::nullopt : std::optional(change.kv().value()));
  }

  void Mask(Event& event) {
    event.text = (event.kind == "project" ? by_project_[event.name] : by_job_[event.job])
                     .Masked(event.text, shown_);
  }

 private:
  void Learn(const Job& job) {
    by_job_[job.name].Add(job);
    by_project_[job.current.spec.container.project].Add(job);
  }

  const ShownValues shown_;
  std::map<std::string, JobSecrets> by_job_;
  std::map<std::string, JobSecrets> by_project_;
};

struct TimedEvent {
  Event event;
  absl::Time time;
  std::string user;
  int64_t revision = 0;
};

Json EventJson(const TimedEvent& timed) {
  const Event& event = timed.event;
  return {{"time", ToJson(timed.time)}, {"kind", event.kind}, {"name", event.name},
          {"job", event.job},           {"text", event.text}, {"user", timed.user},
          {"revision", timed.revision}};
}

struct EventQuery {
  absl::Time since;
  std::function<bool(const Event&)> is_wanted;
  size_t limit = 0;
};

// Adds the latest events of one range. Returns the revision that they lead up to.
absl::StatusOr<int64_t> AddPastEvents(const client::Caller& caller, const client::KeyRange& range,
                                      const EventQuery& query, EventReader& reader,
                                      std::vector<TimedEvent>& events) {
  stelepb::HistoryRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_since_ms(absl::ToUnixMillis(query.since));
  request.set_limit(1000);
  request.set_with_values(true);
  const size_t full = events.size() + query.limit;
  int64_t revision = 0;
  do {
    STELE_TRY_ASSIGN(const stelepb::HistoryResponse page, client::History(caller, request));
    if (revision == 0) revision = page.header().revision();
    for (const stelepb::Change& change : page.changes()) {
      // Before the compaction, what changed cannot be told.
      if (change.kv().mod_revision() <= page.compact_revision()) continue;
      const std::optional<Event> event = reader.Read(change);
      if (!event || !query.is_wanted(*event)) continue;
      events.push_back({*event, absl::FromUnixMillis(change.time_ms()), change.user(),
                        change.kv().mod_revision()});
      if (events.size() == full) return revision;
    }
    request.set_page(page.next_page());
  } while (!request.page().empty());
  return revision;
}

struct PastEvents {
  std::vector<TimedEvent> events;  // newest first
  std::vector<int64_t> revisions;  // for each range, the one that they lead up to
};

absl::StatusOr<PastEvents> ReadPastEvents(const client::Caller& caller,
                                          const std::vector<client::KeyRange>& ranges,
                                          const EventQuery& query, EventReader& reader) {
  PastEvents past;
  for (const client::KeyRange& range : ranges) {
    STELE_TRY_ASSIGN(const int64_t revision,
                     AddPastEvents(caller, range, query, reader, past.events));
    past.revisions.push_back(revision);
  }
  std::ranges::stable_sort(past.events, std::greater(), &TimedEvent::revision);
  past.events.resize(std::min(past.events.size(), query.limit));
  for (TimedEvent& each : past.events) reader.Mask(each.event);
  return past;
}

class EventsCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("since", &since_, "Start at this time, such as 10m or yesterday");
    flags.Add("follow", &follows_, "Keep printing new events");
    flags.Shorthand('f');
    flags.Add("show-secrets", &shows_secrets_,
              "Print values and the output of checks in messages, also in a pipe");
  }

  absl::Status Run(const cli::Session& /*session*/, const client::Caller& caller,
                   const Strings& jobs) {
    jobs_ = jobs;

    const std::optional<absl::Time> since = text::ParseTime(since_, absl::Now(), text::LocalZone());
    if (!since) {
      return BadArguments("--since: " + Quoted(since_) + " is not a time such as 10m or 14:00");
    }
    STELE_TRY_ASSIGN(const ReadableFleet fleet, ReadReadableFleet(caller, kRoot));
    if (!fleet.is_whole()) cli::WriteText(stderr, cli::kOnlyReadableNote);
    EventReader reader(fleet.state, ShownValuesFor(shows_secrets_));
    const EventQuery query = {*since, std::bind_front(&EventsCommand::IsWanted, this),
                              kMaxPastEvents};
    const absl::StatusOr<PastEvents> past = ReadPastEvents(caller, fleet.ranges, query, reader);
    if (absl::IsUnimplemented(past.status())) {
      if (follows_) return Follow(caller, fleet.ranges, {}, reader);
      return absl::FailedPreconditionError(
          "this store keeps no history of changes; use --follow for new events");
    }
    if (!past.ok()) return past.status();
    if (past->events.size() == kMaxPastEvents) {
      cli::Warn("these are only the latest events; name a job for earlier ones");
    }
    std::for_each(past->events.rbegin(), past->events.rend(), Print);
    return follows_ ? Follow(caller, fleet.ranges, past->revisions, reader) : absl::OkStatus();
  }

 private:
  bool IsWanted(const Event& event) const {
    return jobs_.empty() || IsAmong(event.kind == "project" ? event.name : event.job, jobs_);
  }

  static void Print(const TimedEvent& timed) {
    const Event& event = timed.event;
    const bool shows_user = !timed.user.empty() && (event.kind == "job" || event.kind == "project");
    cli::PrintResult(
        Printable(absl::StrCat(cli::OutputTime(timed.time), "  ", event.kind, " ", event.name, " ",
                               event.text, shows_user ? " (" + timed.user + ")" : "")) +
            "\n",
        EventJson(timed));
  }

  // Watches each range after its revision, or from now on without `revisions`, until one fails.
  absl::Status Follow(const client::Caller& caller, const std::vector<client::KeyRange>& ranges,
                      const std::vector<int64_t>& revisions, EventReader& reader) {
    std::list<client::Watcher> watchers;
    for (size_t i = 0; i < ranges.size(); ++i) {
      etcdserverpb::WatchCreateRequest request =
          client::WatchOf(ranges[i], revisions.empty() ? 0 : revisions[i] + 1);
      request.set_prev_kv(true);
      watchers.emplace_back(*caller.client, request);
    }
    absl::Status first_failure;
    std::vector<std::jthread> threads;
    threads.reserve(watchers.size());
    for (client::Watcher& watcher : watchers) {
      threads.emplace_back([&] {
        const absl::Status end = PrintNewEvents(watcher, reader);
        const std::lock_guard lock(mutex_);
        first_failure.Update(end);
        for (client::Watcher& each : watchers) each.Cancel();
      });
    }
    threads.clear();
    return first_failure;
  }

  absl::Status PrintNewEvents(client::Watcher& watcher, EventReader& reader) {
    while (true) {
      STELE_TRY_ASSIGN(const auto response, watcher.Next());
      if (response.canceled()) {
        return absl::AbortedError(
            "the store has ended the watch, and events may be missing; run the command again");
      }
      const std::lock_guard lock(mutex_);
      for (const mvccpb::Event& change : response.events()) {
        std::optional<Event> event = reader.Read(change);
        if (!event || !IsWanted(*event)) continue;
        reader.Mask(*event);
        Print({*event, absl::Now(), "", change.kv().mod_revision()});
      }
    }
  }

  std::string since_ = "1h";
  bool follows_ = false;
  bool shows_secrets_ = false;
  Strings jobs_;
  std::mutex mutex_;  // guards the reader and the output while events are followed
};

}  // namespace

absl::StatusOr<Json> EventsJson(const client::Caller& caller, const ReadableFleet& fleet,
                                absl::Time since, const std::string& job, size_t limit) {
  EventReader reader(fleet.state, ShownValues::kMasked);
  const auto is_wanted = [&job](const Event& event) { return job.empty() || event.job == job; };
  STELE_TRY_ASSIGN(const PastEvents past,
                   ReadPastEvents(caller, fleet.ranges, {since, is_wanted, limit}, reader));
  Json list = Json::array();
  for (const TimedEvent& each : past.events) list.push_back(EventJson(each));
  return list;
}

std::vector<cli::Command> EventsCommands() {
  return {{"fleet events", "[job or project...]",
           "Prints what has happened to projects, jobs, instances, hosts and volumes",
           "  stele fleet events --since yesterday web\n"
           "\n"
           "Events are read from the store's history, so they reach back to its last compaction.\n",
           cli::Prepare<EventsCommand>}};
}

}  // namespace stele::fleet
