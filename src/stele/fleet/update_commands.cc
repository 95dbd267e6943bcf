// fleet update start, status, pause, resume and abort.
#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/columns.h"
#include "src/base/text/time_text.h"
#include "src/command/exit_status.h"
#include "src/command/own_grants.h"
#include "src/command/records/client_calls.h"
#include "src/command/result.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/reboot/reboot_lock.h"
#include "src/fleet/update/rollout.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace update {
namespace {

using State = Rollout::State;

struct UpdateFlags {
  std::string group = reboot::kDefaultGroup;
  Rollout rollout;
  int64_t canaries = 1;
  bool watch = false;
};

// What the store holds about one group.
struct GroupView {
  std::string name;
  std::optional<Rollout> rollout = {};
  int64_t revision = 0;  // of the rollout's key
  Sightings hosts = {};
  Strings warnings = {};
  bool is_partial = false;
  std::set<std::string> unseen = {};  // the hosts of which the user may not know if they are up
};

absl::Status Refuse(const std::string& message) {
  return cli::Failure(cli::kExitError, Printable(message));
}

// The command line of another `fleet update` command for the same group.
std::string Hint(const GroupView& group, const std::string& command) {
  return absl::StrCat(
      "`stele fleet update ", command,
      group.name == reboot::kDefaultGroup ? "" : " --group " + cli::AsArgument(group.name), "`");
}

// It has the hosts whose reports the user may read. Only a list may use it if it is partial.
absl::StatusOr<GroupView> LoadGroup(const client::Caller& caller, const std::string& name) {
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(*caller.client, RolloutKey(name)));
  STELE_TRY_ASSIGN(const ReadableRecords reports, ReadReadable(caller, kReportsPrefix));
  STELE_TRY_ASSIGN(const ReadableRecords agents, ReadReadable(caller, kHostsPrefix));
  GroupView group = {.name = name, .revision = entry.mod_revision};
  group.is_partial = !reports.read.HasAll(kReportsPrefix) || !agents.read.HasAll(kHostsPrefix);
  const auto is_sound = [&group](const std::string& key, const absl::Status& status) {
    if (!status.ok()) {
      group.warnings.push_back(MalformedMessage(key, std::string(status.message())));
    }
    return status.ok();
  };
  if (entry.value) {
    const absl::StatusOr<Rollout> rollout = DecodeRollout(*entry.value);
    if (is_sound(entry.key, rollout.status())) {
      group.rollout = *rollout;
      for (const Turn& turn : rollout->turns) {
        if (reports.read.HasKey(HostReportKey(turn.host))) group.hosts[turn.host];
      }
    }
  }
  for (const Entry& each : reports.records.entries) {
    const absl::StatusOr<HostReport> report = DecodeHostReport(each.value.value_or(""));
    if (is_sound(each.key, report.status()) && report->group == name) {
      group.hosts[each.key.substr(sizeof(kReportsPrefix) - 1)].report = *report;
    }
  }
  for (auto& [host, sighting] : group.hosts) {
    sighting.is_up =
        std::ranges::binary_search(agents.records.entries, HostKey(host), {}, &Entry::key);
    if (!agents.read.HasKey(HostKey(host))) group.unseen.insert(host);
  }
  // No agent may be left to record that the rollout has halted.
  if (group.rollout && !group.is_partial) {
    const Rollout next = Advance(*group.rollout, group.hosts, absl::Now());
    if (next.state == State::kHalted) group.rollout = next;
  }
  return group;
}

// Returns the group with the changed rollout. `change` is called again after a conflict.
absl::StatusOr<GroupView> ChangeRollout(
    cli::Session& session, const std::string& name,
    const std::function<absl::StatusOr<Rollout>(const GroupView&)>& change) {
  while (true) {
    absl::StatusOr<GroupView> group = LoadGroup(CallerOf(session), name);
    if (!group.ok()) return cli::CallFailure(session, group.status());
    if (group->is_partial) return cli::DeniedError();
    for (const std::string& warning : group->warnings) cli::Warn(warning);
    STELE_TRY_ASSIGN(const Rollout next, change(*group));
    const std::string key = RolloutKey(name);
    STELE_TRY_ASSIGN(const Outcome outcome,
                     CommitFor(session, {{{key, Guard::Field::kModRevision, group->revision}},
                                         {{key, Encode(next)}}}));
    group->rollout = next;
    group->revision = outcome.revision;
    if (outcome.succeeded) return group;
  }
}

std::string Headline(const GroupView& group) {
  if (!group.rollout) return absl::StrCat("Group ", group.name, " has no rollout");
  const Rollout& rollout = *group.rollout;
  return Printable(absl::StrCat("Rollout of version ", rollout.order.version, " to group ",
                                group.name, ": ", NameOf(rollout.state), ", ",
                                std::ranges::count(rollout.turns, Turn::State::kDone, &Turn::state),
                                " of ", rollout.turns.size(), " hosts done",
                                rollout.cause.empty() ? "" : ". ", rollout.cause));
}

using TimeFormat = std::string (*)(absl::Time);

// Adds a host's row and its JSON.
void DescribeHost(const GroupView& group, const std::string& name, TimeFormat time_text,
                  std::vector<Strings>& rows, Json& list) {
  const Sighting& host = group.hosts.at(name);
  const HostReport report = host.report.value_or(HostReport());
  const Turn* turn = group.rollout ? group.rollout->TurnOf(name) : nullptr;
  std::string step = NameOf(report.step);
  std::string message = report.cause.empty() ? report.health : report.cause;
  if (turn != nullptr && IsAtRest(report.step)) {
    // The result of an earlier rollout is of no interest in this one.
    if (report.ticket != group.rollout->Ticket()) {
      step = turn->state == Turn::State::kDone ? "done" : "waiting";
      message = report.health;
    }
    if (turn->state == Turn::State::kSoaking && group.rollout->IsActive()) {
      step = "soaking";
      if (!turn->overdue) message = "until " + time_text(turn->since + group.rollout->soak);
    }
  }
  if (message.empty()) message = report.message;
  const bool is_seen = !group.unseen.contains(name);
  const bool is_canary = turn != nullptr && turn->canary;
  rows.push_back({name + (is_canary ? " (canary)" : ""),
                  !is_seen     ? kUnknownState
                  : host.is_up ? "up"
                               : "down",
                  report.slot.empty() ? "-" : report.slot,
                  report.version.empty() ? "-" : report.version, step, message});
  Json& item = list.emplace_back();
  item["name"] = name;
  item["up"] = is_seen ? Json(host.is_up) : Json();
  item["canary"] = is_canary;
  item["slot"] = report.slot;
  item["version"] = report.version;
  item["step"] = step;
  item["message"] = message;
}

// Adds the hosts' rows, and returns the group's JSON.
Json DescribeGroup(const GroupView& group, TimeFormat time_text, std::vector<Strings>& rows) {
  Json json;
  json["group"] = group.name;
  json["hosts"] = Json::array();
  for (const auto& [name, host] : group.hosts) {
    DescribeHost(group, name, time_text, rows, json["hosts"]);
  }
  if (group.is_partial) json["is_partial"] = true;
  Json& rollout = json["rollout"];
  if (group.rollout) {
    rollout["version"] = group.rollout->order.version;
    rollout["bundle"] = group.rollout->order.bundle;
    rollout["state"] = NameOf(group.rollout->state);
    rollout["cause"] = group.rollout->cause;
  }
  return json;
}

Json GroupJson(const GroupView& group) {
  std::vector<Strings> rows;
  return DescribeGroup(
      group,
      [](absl::Time time) {
        return text::TimeText(time, text::LocalZone(), /*with_offset=*/false);
      },
      rows);
}

std::string StatusText(const GroupView& group, bool as_json) {
  if (as_json) return JsonText(GroupJson(group)) + "\n";
  std::vector<Strings> rows = {{"HOST", "STATE", "SLOT", "VERSION", "STEP", "MESSAGE"}};
  DescribeGroup(group, cli::OutputTime, rows);
  return absl::StrCat(Headline(group), "\n", text::Columns(rows));
}

void PrintChangedGroup(const GroupView& group, const std::string& more_lines) {
  Json json = GroupJson(group);
  json["revision"] = group.revision;
  cli::PrintResult(absl::StrCat(Headline(group), "\n", more_lines), json);
}

absl::Status CheckLockGroup(cli::Session& session, const UpdateFlags& flags) {
  const auto lock = reboot::RebootLock(**session.client(), nullptr).Read();
  if (!lock.ok()) return cli::CallFailure(session, lock.status());
  const reboot::Group* group = lock->Find(flags.group);
  if (group == nullptr) return Refuse(std::string(reboot::UnknownGroup(flags.group).message()));
  if (group->max < flags.rollout.max_unavailable) {
    return Refuse(absl::StrCat("the reboot lock lets only ", group->max,
                               " of these hosts reboot at a time; lower --max-unavailable, or run "
                               "`stele reboot-lock set-max ",
                               flags.rollout.max_unavailable, " --group ",
                               cli::AsArgument(flags.group), "`"));
  }
  return absl::OkStatus();
}

absl::Status StartRollout(cli::Session& session, const UpdateFlags& flags) {
  Rollout rollout = flags.rollout;
  if (rollout.order.bundle.empty() || rollout.order.version.empty()) {
    return BadArguments("give --bundle URL and --version VERSION");
  }
  if (flags.canaries < 0) return BadArguments("--canary must be 0 or more");
  rollout.id = absl::FormatTime("%Y%m%dT%H%M%E6S", absl::Now(), absl::UTCTimeZone());
  if (absl::Status valid = Validate(rollout); !valid.ok()) return BadArguments(valid.message());
  STELE_TRY(CheckLockGroup(session, flags));
  const auto started =
      ChangeRollout(session, flags.group, [&](const GroupView& group) -> absl::StatusOr<Rollout> {
        if (group.rollout &&
            (group.rollout->IsActive() || group.rollout->state == State::kHalted)) {
          return Refuse(absl::StrCat("the rollout of version ", group.rollout->order.version,
                                     " is ", NameOf(group.rollout->state), "; end it first with ",
                                     Hint(group, "abort")));
        }
        rollout.turns = PlanTurns(group.hosts, rollout.order.version, flags.canaries);
        if (rollout.turns.empty()) {
          return Refuse(absl::StrCat("no host of group ", group.name,
                                     " is up and has updates on; see --update-rauc-config and "
                                     "--update-group in `stele-agent --help`"));
        }
        return Advance(rollout, group.hosts, absl::Now());
      });
  if (!started.ok()) return started.status();
  for (const auto& [name, host] : started->hosts) {
    if (!host.is_up && host.report) cli::Warn(name + " is down, and is left out");
  }
  PrintChangedGroup(*started,
                    absl::StrCat("Follow it with ", Hint(*started, "status --watch"), "\n"));
  return absl::OkStatus();
}

// The result of --watch.
absl::Status ResultOf(const GroupView& group) {
  if (!group.rollout || group.rollout->state == State::kDone) return absl::OkStatus();
  if (group.rollout->state == State::kAborted) return Refuse("the rollout was aborted");
  return Refuse(absl::StrCat("the rollout has halted: ", group.rollout->cause, ". Use ",
                             Hint(group, "resume"), " to try again, or ", Hint(group, "abort")));
}

absl::Status ShowRollout(cli::Session& session, const UpdateFlags& flags) {
  for (const cli::Format format : {cli::Format::kFields, cli::Format::kProtobuf}) {
    STELE_TRY(session.Refuse(format));
  }
  const bool as_json = session.format() == cli::Format::kJson;
  std::string shown;
  for (;; absl::SleepFor(absl::Seconds(1))) {
    const absl::StatusOr<GroupView> group = LoadGroup(CallerOf(session), flags.group);
    if (!group.ok()) {
      // Members of the store reboot during a rollout.
      const bool may_pass =
          absl::IsUnavailable(group.status()) || absl::IsDeadlineExceeded(group.status());
      if (shown.empty() || !may_pass) return cli::CallFailure(session, group.status());
      if (std::exchange(shown, "away") != "away") cli::Warn("waiting for the store");
      continue;
    }
    if (group->is_partial) {
      // Whether the rollout has halted depends on all of its hosts.
      if (flags.watch) return cli::DeniedError();
      cli::WriteText(stderr, cli::kOnlyReadableNote);
    }
    const std::string text = StatusText(*group, as_json);
    if (text != shown) {
      for (const std::string& warning : group->warnings) cli::Warn(warning);
      cli::Session::Write(shown.empty() || as_json ? text : "\n" + text);
      shown = text;
    }
    if (!flags.watch) return absl::OkStatus();
    if (!group->rollout || !group->rollout->IsActive()) return ResultOf(*group);
  }
}

absl::Status SetRolloutState(cli::Session& session, const UpdateFlags& flags, State state) {
  const auto changed =
      ChangeRollout(session, flags.group, [&](const GroupView& group) -> absl::StatusOr<Rollout> {
        if (!group.rollout || group.rollout->state == State::kDone ||
            (group.rollout->state == State::kAborted && state != State::kAborted)) {
          return Refuse(absl::StrCat("group ", group.name,
                                     " has no rollout under way; begin one with ",
                                     Hint(group, "start --bundle URL --version VERSION")));
        }
        Rollout rollout = *group.rollout;
        if (state == State::kRunning) return Resume(rollout, absl::Now());
        if (state == State::kPaused && rollout.state == State::kHalted) return ResultOf(group);
        rollout.state = state;
        return rollout;
      });
  if (changed.ok()) PrintChangedGroup(*changed, "");
  return changed.status();
}

template <State kState>
absl::Status SetState(cli::Session& session, const UpdateFlags& flags) {
  return SetRolloutState(session, flags, kState);
}

void AddStartFlags(cli::FlagSet& set, UpdateFlags& flags) {
  Order& order = flags.rollout.order;
  set.Add("bundle", &order.bundle, "HTTP or HTTPS URL of the signed RAUC bundle");
  set.Add("version", &order.version, "Version of the bundle; hosts refuse any other");
  set.Add("canary", &flags.canaries, "Number of hosts that go first");
  set.Add("soak", &flags.rollout.soak, "How long the canaries must stay healthy");
  set.Add("max-unavailable", &flags.rollout.max_unavailable, "Hosts that update at a time");
  set.Add("host-timeout", &order.timeout, "Halt when a host is away or stuck for this long");
  set.Add("allow-downgrade", &order.allow_downgrade, "Also replace a newer version");
  set.Add("force-drain", &order.force_drain, "Stop the instances that fit on no other host");
}

void AddWatchFlag(cli::FlagSet& set, UpdateFlags& flags) {
  set.Add("watch", &flags.watch, "Print each change until the end; exit with 1 unless it is done");
}

std::function<cli::Runner(cli::FlagSet&)> PrepareUpdate(absl::Status (*run)(cli::Session&,
                                                                            const UpdateFlags&),
                                                        void (*add_flags)(cli::FlagSet&,
                                                                          UpdateFlags&) = nullptr) {
  return [=](cli::FlagSet& set) -> cli::Runner {
    auto flags = std::make_shared<UpdateFlags>();
    if (add_flags != nullptr) add_flags(set, *flags);
    set.Add("group", &flags->group, "Group of hosts");
    return [=](cli::Session& session, const Strings& arguments) {
      if (!arguments.empty()) {
        return BadArguments("unexpected argument " + Quoted(arguments[0]) + "; see --help");
      }
      const absl::Status valid = reboot::ValidateGroupName(flags->group);
      if (!valid.ok()) return BadArguments(valid.message());
      const auto client = session.client();
      return client.ok() ? run(session, *flags) : client.status();
    };
  };
}

std::vector<cli::Command> UpdateCommandList() {
  return {
      {"fleet update start", "", "Rolls a new system out to a group of hosts",
       "  stele fleet update start --bundle https://example.com/host-2.raucb --version 2\n"
       "\n"
       "Each host installs the bundle in its other slot, takes the reboot lock, drains and\n"
       "reboots. A host that is not healthy afterwards falls back, and the rollout halts.\n",
       PrepareUpdate(StartRollout, AddStartFlags)},
      {"fleet update status", "", "Shows the rollout, and each host's slot, version and step", "",
       PrepareUpdate(ShowRollout, AddWatchFlag)},
      {"fleet update pause", "", "Lets no further host take the reboot lock for the rollout", "",
       PrepareUpdate(SetState<State::kPaused>)},
      {"fleet update resume", "", "Continues a paused rollout, or retries a halted one", "",
       PrepareUpdate(SetState<State::kRunning>)},
      {"fleet update abort", "", "Ends the rollout; updated hosts keep the new version", "",
       PrepareUpdate(SetState<State::kAborted>)},
  };
}

}  // namespace
}  // namespace update

absl::StatusOr<Json> RolloutsJson(const client::Caller& caller) {
  STELE_TRY_ASSIGN(const ReadableRecords rollouts, ReadReadable(caller, update::kRolloutsPrefix));
  Json list = Json::array();
  for (const Entry& entry : rollouts.records.entries) {
    STELE_TRY_ASSIGN(
        const auto group,
        update::LoadGroup(caller, entry.key.substr(sizeof(update::kRolloutsPrefix) - 1)));
    if (!group.rollout) continue;
    std::vector<Strings> rows;
    list.push_back(update::DescribeGroup(
        group, [](absl::Time time) { return text::TimeText(time); }, rows));
    list.back()["headline"] = update::Headline(group);
  }
  return list;
}

std::vector<cli::Command> UpdateCommands() { return update::UpdateCommandList(); }

}  // namespace stele::fleet
