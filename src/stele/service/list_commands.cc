// service list and watch.
#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/nearest.h"
#include "src/base/text/time_text.h"
#include "src/client/boot_time.h"
#include "src/command/discovery/catalog.h"
#include "src/command/interrupt.h"
#include "src/command/listing.h"
#include "src/command/records/client_calls.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/service_text.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::service {
namespace {

using supervisor::PrintNotice;
using text::Json;
using text::JsonText;

constexpr char kPartialNote[] = "Note: these are only the services that you may read";

Json RecordsJson(const std::vector<ServiceRecord>& records) {
  Json list = Json::array();
  for (const ServiceRecord& record : records) list.push_back(RecordJson(record));
  return list;
}

// Which instances the user asks for.
struct Selection {
  client::Caller caller;
  std::string domain;
  Strings path;
  Strings tags;

  std::string service() const { return path.empty() ? "" : path[0]; }

  absl::StatusOr<ServiceSurvey> Survey(bool reads_stamps) const {
    return SurveyServices(caller, {domain, service(), reads_stamps});
  }

  std::vector<ServiceRecord> ReadyAfter(const Changes& changes, Catalog& catalog) const {
    for (const std::string& problem : catalog.Apply(changes)) PrintNotice("Warning: " + problem);
    std::vector<ServiceRecord> records = catalog.Find(path);
    std::erase_if(records, [this](const ServiceRecord& record) {
      return !std::ranges::all_of(tags, std::bind_front(&ServiceRecord::HasTag, &record));
    });
    return records;
  }
};

class SelectionFlags {
 public:
  void Register(cli::FlagSet& flags) {
    domain_.Register(flags);
    flags.Add("all", &shows_all_,
              "Show states, and the instances that are starting, failing, drained or just gone");
    flags.Add("tag", &tags_, "Show only the instances that have all of these tags");
  }

  bool shows_all() const { return shows_all_; }

  absl::StatusOr<Selection> Parse(cli::Session& session, const Strings& arguments) const {
    STELE_TRY(domain_.Validate());
    STELE_TRY_ASSIGN(const Strings path,
                     arguments.empty() ? Strings() : domain_.PathOf(arguments[0]));
    STELE_TRY_ASSIGN(const Strings tags, ParseTags(tags_));
    STELE_TRY_ASSIGN(const auto client, session.client());
    return Selection{{client}, domain_.value(), path, tags};
  }

 private:
  DomainFlag domain_;
  bool shows_all_ = false;
  Strings tags_;
};

// A user with a grant for one service is denied a misspelt name.
absl::Status ReadFailure(const cli::Session& session, const Selection& selection,
                         const absl::Status& status) {
  if (absl::IsPermissionDenied(status) && !selection.path.empty()) {
    const auto visible = SurveyServices(selection.caller, {selection.domain});
    Strings names;
    for (const auto& [name, summary] : Summarize(visible.value_or(ServiceSurvey()).instances)) {
      names.push_back(name);
    }
    if (const std::string meant = server::NearestWord(selection.service(), names); !meant.empty()) {
      PrintNotice(absl::StrCat("Did you mean ", Quoted(meant), "?"));
    }
  }
  return cli::CallFailure(session, status);
}

void ExplainEmptyList(const Selection& selection, const ServiceSurvey& survey) {
  const std::string why = WhyNoneIsReady(survey.instances, selection.path, selection.tags);
  // An instance that the user cannot see may be the answer.
  const bool is_certain = survey.missing.empty() || why.ends_with("?)");
  if (!why.empty()) PrintNotice("Note: " + (is_certain ? why : "no instance is ready"));
}

// For a list of the ready instances, of which there are `ready`.
void NoteOthers(const Selection& selection, std::size_t ready) {
  const bool asks_for_some = !selection.path.empty() || !selection.tags.empty();
  if (!cli::OutputIsTerminal() && (ready > 0 || !asks_for_some)) return;
  const absl::StatusOr<ServiceSurvey> survey = selection.Survey(false);
  if (!survey.ok()) return;
  ServiceSummary others;
  std::size_t ready_now = 0;
  for (const InstanceStatus& each : Select(survey->instances, selection.path, selection.tags)) {
    ready_now += each.state == State::kReady ? 1 : 0;
    if (each.state != State::kReady && each.is_expected) ++others.counts[each.state];
  }
  if (ready == 0 && ready_now == 0) return ExplainEmptyList(selection, *survey);
  if (!others.counts.empty()) {
    PrintNotice(absl::StrCat("Note: others are not ready (", others.Text(), "); --all says why"));
  }
}

struct Records {
  std::string prefix;
  Changes keys;
};

// The whole domain if the user may read it, because keys of any spelling count for a name.
absl::StatusOr<Records> ReadRecords(const Selection& selection) {
  const client::Caller& caller = selection.caller;
  std::string prefix = ServicePrefix(selection.domain);
  absl::StatusOr<Changes> keys = ReadSnapshot(*caller.client, prefix);
  if (absl::IsPermissionDenied(keys.status()) && !selection.path.empty()) {
    prefix = NarrowServicePrefix(caller, selection.domain, selection.service());
    keys = ReadSnapshot(*caller.client, prefix);
  } else if (absl::IsPermissionDenied(keys.status())) {
    const VisibleKeys own = ReadVisible(selection.caller, prefix).value_or(VisibleKeys());
    if (!own.ranges.empty()) {
      PrintNotice(kPartialNote);
      keys = own.keys;
    }
  }
  if (keys.ok()) return Records{prefix, *std::move(keys)};
  return cli::WithGrantAdvice(keys.status(), {cli::KeyGrant::Read(prefix)});
}

absl::Status ListReady(cli::Session& session, const Selection& selection) {
  const absl::StatusOr<Records> read = ReadRecords(selection);
  if (!read.ok()) return ReadFailure(session, selection, read.status());
  Catalog catalog(selection.domain);
  const std::vector<ServiceRecord> records = selection.ReadyAfter(read->keys, catalog);
  std::vector<Strings> rows = {{"SERVICE", "INSTANCE", "ADDRESS"}};
  for (const ServiceRecord& record : records) {
    rows.push_back(
        {record.service(), record.path.size() > 1 ? record.Instance() : "-", record.Address()});
  }
  absl::Status printed = cli::PrintListing(session, rows, RecordsJson(records));
  if (printed.ok()) NoteOthers(selection, records.size());
  return printed;
}

absl::Status ListStates(cli::Session& session, const Selection& selection) {
  const absl::StatusOr<ServiceSurvey> survey = selection.Survey(true);
  if (!survey.ok()) return ReadFailure(session, selection, survey.status());
  for (const std::string& warning : WarningsOf(*survey)) PrintNotice("Warning: " + warning);
  const auto instances = Select(survey->instances, selection.path, selection.tags);
  absl::Status printed = cli::PrintListing(session, StateRows(instances), StatesJson(instances));
  if (instances.empty()) ExplainEmptyList(selection, *survey);
  if (!selection.path.empty()) return printed;
  if (survey->is_partial) PrintNotice(kPartialNote);
  for (const auto& [host, drain] : survey->keys.host_drains) {
    PrintNotice(absl::StrCat("Note: the host ", host, " is drained", drain.note.empty() ? "" : ": ",
                             drain.note));
  }
  return printed;
}

absl::Status List(const SelectionFlags& flags, cli::Session& session, const Strings& arguments) {
  if (arguments.size() > 1) return BadUsage("service list takes at most one service name");
  STELE_TRY_ASSIGN(const Selection selection, flags.Parse(session, arguments));
  return flags.shows_all() ? ListStates(session, selection) : ListReady(session, selection);
}

// A line with `sign` for each instance that is in `records` and not in `others`.
std::string ServiceDifference(const char* sign, const std::vector<ServiceRecord>& records,
                              const std::vector<ServiceRecord>& others) {
  const auto line = [sign](const ServiceRecord& record) {
    return absl::StrCat(sign, " ", record.Address(), " ", NameOfPath(record.path), "\n");
  };
  std::set<std::string> excluded;
  for (const ServiceRecord& record : others) excluded.insert(line(record));
  std::string lines;
  for (const ServiceRecord& record : records) {
    if (!excluded.contains(line(record))) lines += line(record);
  }
  return lines;
}

// Thread-safe.
class OutageNotice {
 public:
  OutageNotice(const client::Caller& caller, const supervisor::Wakeups& wakeups)
      : caller_(caller), wakeups_(wakeups) {}

  void Note(const absl::Status& status) {
    if (supervisor::EndIfLockedOut(caller_, status, wakeups_)) return;
    if (is_failing_.exchange(!status.ok()) || status.ok()) return;
    PrintNotice(absl::StrCat("Warning: the list may be out of date, retrying: ", status.message()));
  }

 private:
  const client::Caller caller_;
  const supervisor::Wakeups& wakeups_;
  std::atomic<bool> is_failing_ = false;
};

absl::Status WatchReady(cli::Session& session, const Selection& selection,
                        const supervisor::Wakeups& wakeups) {
  // Wrong endpoints or missing permissions end the command here, instead of being retried.
  const absl::StatusOr<Records> read = ReadRecords(selection);
  if (!read.ok()) return ReadFailure(session, selection, read.status());
  Catalog catalog(selection.domain);
  std::optional<std::vector<ServiceRecord>> shown;
  OutageNotice outage(selection.caller, wakeups);
  const auto on_changes = [&](const Changes& changes) {
    outage.Note(absl::OkStatus());
    const std::vector<ServiceRecord> records = selection.ReadyAfter(changes, catalog);
    if (shown == records) return;
    const std::optional<std::vector<ServiceRecord>> former = std::exchange(shown, records);
    const std::vector<ServiceRecord> before = former.value_or(std::vector<ServiceRecord>());
    cli::Session::Write(session.format() == cli::Format::kJson
                            ? JsonText(RecordsJson(records)) + "\n"
                            : ServiceDifference("-", before, records) +
                                  ServiceDifference("+", records, before));
    if (!former && records.empty()) NoteOthers(selection, 0);
  };
  const auto subscription = FollowPrefix(*selection.caller.client, read->prefix, on_changes,
                                         std::bind_front(&OutageNotice::Note, &outage));
  wakeups.WaitForStop(absl::InfiniteDuration());
  return absl::OkStatus();
}

// A line for each instance whose state has changed.
std::string StateDifference(const std::vector<InstanceStatus>& before,
                            const std::vector<InstanceStatus>& after) {
  const auto line = [](const InstanceStatus& each) {
    return absl::StrCat(NameOf(each.state), " ", each.record.Address(), " ",
                        NameOfPath(each.record.path), ": ", each.reason, "\n");
  };
  std::map<std::string, const InstanceStatus*> former;
  for (const InstanceStatus& each : before) former[each.key] = &each;
  std::string lines;
  for (const InstanceStatus& each : after) {
    const auto known = former.extract(each.key);
    if (known && line(*known.mapped()) == line(each)) continue;
    absl::StrAppend(&lines, each.since ? text::TimeText(*each.since) : "- -", " ", line(each));
  }
  // The history does not tell why these have gone.
  for (const auto& [key, each] : former) {
    if (!each->is_running) continue;
    absl::StrAppend(&lines, text::TimeText(absl::Now()), " gone ", each->record.Address(), " ",
                    NameOfPath(each->record.path), "\n");
  }
  return lines;
}

// Several watches do not advance together, so they only say when to read again.
absl::Status WatchStates(cli::Session& session, const Selection& selection,
                         const supervisor::Wakeups& wakeups) {
  absl::StatusOr<ServiceSurvey> survey = selection.Survey(true);
  if (!survey.ok()) return ReadFailure(session, selection, survey.status());
  for (const std::string& warning : WarningsOf(*survey)) PrintNotice("Warning: " + warning);
  OutageNotice outage(selection.caller, wakeups);
  std::atomic<bool> is_stale = false;
  const auto on_changes = [&](const Changes& /*changes*/) {
    is_stale = true;
    wakeups.Notify();
  };
  std::vector<std::unique_ptr<Follower>> followers;
  for (const client::KeyRange& range : survey->ranges) {
    followers.push_back(FollowRange(*selection.caller.client, range, on_changes,
                                    std::bind_front(&OutageNotice::Note, &outage)));
  }
  std::vector<InstanceStatus> shown = Select(survey->instances, selection.path, selection.tags);
  const bool is_json = session.format() == cli::Format::kJson;
  cli::Session::Write(is_json ? JsonText(StatesJson(shown)) + "\n" : StateDifference({}, shown));
  if (shown.empty()) ExplainEmptyList(selection, *survey);
  while (true) {
    // An instance that has gone leaves the list without a change in the store.
    if (!is_stale && supervisor::IsStopSignal(wakeups.Wait(absl::Minutes(1)))) break;
    is_stale = false;
    const absl::Duration began = client::BootTime();
    survey = selection.Survey(true);
    outage.Note(survey.status());
    if (survey.ok()) {
      const auto before =
          std::exchange(shown, Select(survey->instances, selection.path, selection.tags));
      if (!is_json) cli::Session::Write(StateDifference(before, shown));
      if (is_json && StatesJson(before) != StatesJson(shown)) {
        cli::Session::Write(JsonText(StatesJson(shown)) + "\n");
      }
    } else {
      is_stale = true;
    }
    // It keeps the store busy for at most a fifth of the time.
    const absl::Duration pause = survey.ok() ? 4 * (client::BootTime() - began) : absl::Seconds(1);
    if (wakeups.WaitForStop(std::min(pause, absl::Seconds(5)))) break;
  }
  return absl::OkStatus();
}

absl::Status Watch(const SelectionFlags& flags, cli::Session& session, const Strings& arguments) {
  if (arguments.size() != 1) return BadUsage("service watch takes one service name");
  for (const cli::Format format :
       {cli::Format::kFields, cli::Format::kProtobuf, cli::Format::kTable}) {
    STELE_TRY(session.Refuse(format));
  }
  cli::Interrupt::Block();
  const supervisor::Wakeups wakeups;
  STELE_TRY_ASSIGN(const Selection selection, flags.Parse(session, arguments));
  STELE_TRY((flags.shows_all() ? WatchStates : WatchReady)(session, selection, wakeups));
  return wakeups.failure();
}

template <auto kRun>
cli::Runner PrepareSelection(cli::FlagSet& set) {
  auto flags = std::make_shared<SelectionFlags>();
  flags->Register(set);
  return [flags](cli::Session& session, const Strings& arguments) {
    return kRun(*flags, session, arguments);
  };
}

}  // namespace

std::vector<cli::Command> ListCommands() {
  return {
      {"service list", "[name]", "Lists the registered instances of services",
       "  stele service list\n"
       "  stele service list web -w json\n"
       "  stele service list web --tag canary\n"
       "  stele service list web --all         also those that are not ready, and why\n",
       PrepareSelection<List>},
      {"service watch", "<name>", "Prints the instances of a service as they come and go",
       "  stele service watch web            a line with + or - for each instance\n"
       "  stele service watch web -w json    the whole list, on one line, after each change\n"
       "  stele service watch web --all      a line with the state and the reason of each change\n",
       PrepareSelection<Watch>},
  };
}

}  // namespace stele::service
