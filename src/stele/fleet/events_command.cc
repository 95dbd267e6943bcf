// stele fleet events: reads the history of the fleet's records, and then watches them.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/text/time_text.h"
#include "src/client/watcher.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/events.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/listing_json.h"

namespace stele::fleet {
namespace {

constexpr size_t kMaxPastEvents = 10'000;

template <typename Change>
std::optional<Event> EventOfChange(const Change& change) {
  const bool is_deletion = change.type() == Change::DELETE;
  return EventOf(change.kv().key(),
                 change.has_prev_kv() ? std::optional(change.prev_kv().value()) : std::nullopt,
                 is_deletion ? std::nullopt : std::optional(change.kv().value()));
}

Json EventJson(const Event& event, absl::Time time, const std::string& user) {
  return {{"time", ToJson(time)}, {"kind", event.kind}, {"name", event.name},
          {"job", event.job},     {"text", event.text}, {"user", user}};
}

// `on_event` gets the events newest first, and returns whether it wants more. Returns the revision
// that they lead up to.
absl::StatusOr<int64_t> ReadPastEvents(
    const client::Caller& caller, absl::Time since,
    const std::function<bool(const Event&, absl::Time, const std::string& user)>& on_event) {
  const client::KeyRange range = client::KeyRange::Prefix(kRoot);
  stelepb::HistoryRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_since_ms(absl::ToUnixMillis(since));
  request.set_limit(1000);
  request.set_with_values(true);
  int64_t revision = 0;
  do {
    const absl::StatusOr<stelepb::HistoryResponse> page = client::History(caller, request);
    if (!page.ok()) return page.status();
    if (revision == 0) revision = page->header().revision();
    for (const stelepb::Change& change : page->changes()) {
      // Before the compaction, what changed cannot be told.
      if (change.kv().mod_revision() <= page->compact_revision()) continue;
      const std::optional<Event> event = EventOfChange(change);
      if (event && !on_event(*event, absl::FromUnixMillis(change.time_ms()), change.user())) {
        return revision;
      }
    }
    request.set_page(page->next_page());
  } while (!request.page().empty());
  return revision;
}

class EventsCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("since", &since_, "Start at this time, such as 10m or yesterday");
    flags.Add("follow", &follows_, "Keep printing new events");
    flags.Shorthand('f');
  }

  absl::Status Run(const cli::Session& session, const client::Caller& caller, const Strings& jobs) {
    jobs_ = jobs;
    is_json_ = session.format() == cli::Format::kJson;
    const std::optional<absl::Time> since = text::ParseTime(since_, absl::Now(), text::LocalZone());
    if (!since) {
      return BadArguments("--since: " + Quoted(since_) + " is not a time such as 10m or 14:00");
    }
    const absl::StatusOr<int64_t> revision = PrintPast(caller, *since);
    if (!absl::IsUnimplemented(revision.status())) {
      return revision.ok() && follows_ ? Follow(caller, *revision + 1) : revision.status();
    }
    if (follows_) return Follow(caller, 0);
    return absl::FailedPreconditionError(
        "this store keeps no history of changes; use --follow for new events");
  }

 private:
  bool IsWanted(const std::optional<Event>& event) const {
    return event &&
           (jobs_.empty() || IsAmong(event->kind == "project" ? event->name : event->job, jobs_));
  }

  std::string LineOf(const Event& event, absl::Time time, const std::string& user) const {
    if (is_json_) return JsonText(EventJson(event, time, user)) + "\n";
    const bool shows_user = !user.empty() && (event.kind == "job" || event.kind == "project");
    return Printable(absl::StrCat(cli::OutputTime(time), "  ", event.kind, " ", event.name, " ",
                                  event.text, shows_user ? " (" + user + ")" : "")) +
           "\n";
  }

  // Returns the revision up to which it has printed. The history comes newest first.
  absl::StatusOr<int64_t> PrintPast(const client::Caller& caller, absl::Time since) const {
    Strings lines;
    absl::StatusOr<int64_t> revision = ReadPastEvents(
        caller, since, [&](const Event& event, absl::Time time, const std::string& user) {
          if (IsWanted(event)) lines.push_back(LineOf(event, time, user));
          return lines.size() < kMaxPastEvents;
        });
    if (!revision.ok()) return revision;
    if (lines.size() == kMaxPastEvents) {
      cli::Warn("these are only the latest events; name a job for earlier ones");
    }
    std::for_each(lines.rbegin(), lines.rend(), cli::Session::Write);
    return revision;
  }

  absl::Status Follow(const client::Caller& caller, int64_t revision) const {
    etcdserverpb::WatchCreateRequest request =
        client::WatchOf(client::KeyRange::Prefix(kRoot), revision);
    request.set_prev_kv(true);
    client::Watcher watcher(*caller.client, request);
    while (true) {
      const auto response = watcher.Next();
      if (!response.ok()) return response.status();
      if (response->canceled()) {
        return absl::AbortedError(
            "the store has ended the watch, and events may be missing; run the command again");
      }
      for (const mvccpb::Event& change : response->events()) {
        const std::optional<Event> event = EventOfChange(change);
        if (IsWanted(event)) cli::Session::Write(LineOf(*event, absl::Now(), ""));
      }
    }
  }

  std::string since_ = "1h";
  bool follows_ = false;
  Strings jobs_;
  bool is_json_ = false;
};

}  // namespace

absl::StatusOr<Json> EventsJson(const client::Caller& caller, absl::Time since,
                                const std::string& job, size_t limit) {
  Json list = Json::array();
  const absl::StatusOr<int64_t> read = ReadPastEvents(
      caller, since, [&](const Event& event, absl::Time time, const std::string& user) {
        if (job.empty() || event.job == job) list.push_back(EventJson(event, time, user));
        return list.size() < limit;
      });
  if (!read.ok()) return read.status();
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
