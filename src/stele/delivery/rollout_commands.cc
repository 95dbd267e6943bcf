// stele rollout status, retry and forget, and the waiting of apply --wait.
#include <algorithm>
#include <iostream>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/resumption.h"
#include "src/command/listing.h"
#include "src/command/own_connection.h"
#include "src/command/own_grants.h"
#include "src/command/result.h"
#include "src/command/typed_flags.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/rollout_store.h"
#include "src/stele/delivery/rollout_survey.h"

namespace stele::delivery {
namespace {

constexpr char kNoReader[] =
    "no replica with --rollout reads these keys, so nothing has checked them";

// How far a key gets in a group. A larger value is better.
enum class Reach : std::uint8_t { kUnread, kOverridden, kDelivered };

Reach ReachOf(const std::string& key, const GroupReport& report,
              const text::StringMap& respellings) {
  const text::Strings& prefixes = report.replicas.begin()->second.prefixes;
  Reach reach = Reach::kUnread;
  for (const std::string& prefix : prefixes) {
    if (!key.starts_with(prefix)) continue;
    const std::string name = key.substr(prefix.size());
    const auto layer = report.latest.layers.find(name);
    const bool is_overridden =
        respellings.contains(name) ||
        (layer != report.latest.layers.end() && layer->second > &prefix - prefixes.data());
    reach = std::max(reach, is_overridden ? Reach::kOverridden : Reach::kDelivered);
  }
  return reach;
}

// To change a default that is overridden is no mistake, so that only gets a warning.
absl::Status CheckReach(const text::Strings& keys, const std::vector<GroupReport>& reports) {
  std::vector<Reach> reaches(keys.size(), Reach::kUnread);
  for (const GroupReport& report : reports) {
    const text::StringMap respellings =
        Respellings(*report.latest.keys, report.latest.layers, /*keeps_case=*/false);
    for (std::size_t i = 0; i < keys.size(); ++i) {
      reaches[i] = std::max(reaches[i], ReachOf(keys[i], report, respellings));
    }
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (reaches[i] == Reach::kDelivered) continue;
    cli::Warn(absl::StrCat(text::Quoted(keys[i]), " has reached no replica: ",
                           reaches[i] == Reach::kUnread ? "it is outside their prefixes"
                                                        : "a later --prefix overrides it"));
  }
  if (keys.empty() || std::ranges::max(reaches) != Reach::kUnread) return absl::OkStatus();
  return cli::Failure(cli::kExitError, kNoReader);
}

std::string FailureText(const GroupReport& failed, const history::AwaitedRollouts& awaited) {
  if (absl::IsUnavailable(*failed.result)) {
    return absl::StrCat(
        "a lost replica takes the change when it returns; if it is gone for good, run `stele "
        "rollout forget ",
        cli::AsArgument(failed.name), cli::OwnConnectionWords(), "`");
  }
  const std::string prefix =
      awaited.prefix.empty() ? failed.replicas.begin()->second.prefixes.back() : awaited.prefix;
  return absl::StrCat(
      "the rollout failed, and the store still has the change; correct the keys, or ",
      awaited.undo.empty() ? "find it with `stele history --prefix " + cli::AsArgument(prefix) +
                                 cli::OwnConnectionWords()
                           : "use `" + awaited.undo,
      "`");
}

// Follows the groups to their results, and prints each step.
class RolloutWait {
 public:
  // None while it goes on.
  std::optional<absl::Status> Take(const std::vector<GroupReport>& reports,
                                   const history::AwaitedRollouts& awaited) {
    const GroupReport* failed = nullptr;
    bool is_over = true;
    for (const GroupReport& report : reports) {
      Seen& seen =
          seen_.try_emplace({report.name, report.group}, Seen{report.latest.digest}).first->second;
      if (seen.digest != report.latest.digest) {
        return cli::Failure(cli::kExitError,
                            "the keys were changed again before the rollout ended; see `stele "
                            "rollout status`");
      }
      const std::string line = report.Headline();
      if (std::exchange(seen.line, line) != line) cli::Tell(line + "\n");
      is_over &= report.result.has_value();
      if (failed == nullptr && report.result && !report.result->ok()) failed = &report;
    }
    if (!is_over) return std::nullopt;
    if (failed != nullptr) return cli::Failure(cli::kExitError, FailureText(*failed, awaited));
    if (!reports.empty() && reports.size() == seen_.size()) return absl::OkStatus();
    return cli::Failure(cli::kExitError, kNoReader);
  }

 private:
  struct Seen {
    std::string digest;
    std::string line = {};
  };
  std::map<std::pair<std::string, std::string>, Seen> seen_;  // by name and group
};

class RolloutStatusCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    flags.Add("wait", &waits_, "Wait for the end of the rollout, and exit with 1 if it fails");
    flags.AddDuration("wait-timeout", &wait_.timeout, "How long --wait waits");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() > 1) {
      return cli::Failure(cli::kExitBadArguments, "name one rollout at most");
    }
    const std::string name = arguments.empty() ? "" : arguments[0];
    if (!waits_) {
      STELE_TRY(cli::RefuseFlags(*flags_, {"wait-timeout"}, "needs --wait"));
      return Print(session, caller, name);
    }
    absl::Status ended = AwaitRollouts(caller, {name, "", wait_.timeout});
    if (session.format() == cli::Format::kJson) ended.Update(Print(session, caller, name));
    return ended;
  }

 private:
  static absl::Status Print(const cli::Session& session, const client::Caller& caller,
                            const std::string& name) {
    bool is_whole = true;
    STELE_TRY_ASSIGN(const auto reports, name.empty() ? SurveyVisibleRollouts(caller, &is_whole)
                                                      : SurveyRollouts(caller, name, ""));
    if (!is_whole) std::cerr << cli::kOnlyReadableNote;
    if (reports.empty() && !name.empty()) {
      return absl::NotFoundError("no replica runs with --rollout " + text::Printable(name));
    }
    std::vector<text::Strings> rows = {{"ROLLOUT", "REPLICA", "REVISION", "HEALTH", "REASON"}};
    text::Json json = text::Json::array();
    for (const GroupReport& report : reports) {
      text::Json replicas = text::Json::array();
      for (const auto& [id, replica] : report.replicas) {
        const bool is_lost = std::ranges::contains(report.lost, id);
        const std::string health = is_lost ? text::Json("lost") : text::ToJson(replica.health);
        rows.push_back({report.name, id, is_lost ? "-" : absl::StrCat(replica.revision), health,
                        replica.reason});
        replicas.push_back({{"replica", id},
                            {"revision", replica.revision},
                            {"health", health},
                            {"reason", replica.reason}});
      }
      json.push_back({{"name", report.name},
                      {"prefixes", report.replicas.begin()->second.prefixes},
                      {"state", report.State()},
                      {"reason", std::string(report.result.value_or(absl::OkStatus()).message())},
                      {"good_revision", report.good.revision},
                      {"replicas", replicas}});
      if (session.format() != cli::Format::kJson) cli::Session::Write(report.Headline() + "\n");
    }
    return cli::PrintListing(session, rows, json);
  }

  const cli::FlagSet* flags_ = nullptr;
  bool waits_ = false;
  history::AwaitedRollouts wait_;
};

absl::Status DeniedChange(const std::string& name, const absl::Status& status) {
  return cli::WithGrantAdvice(status, {cli::KeyGrant::ReadWrite(RolloutPrefix(name))});
}

absl::StatusOr<RolloutView> ReadNamedRollout(const client::Caller& caller,
                                             const cli::Arguments& arguments) {
  if (arguments.size() != 1) return cli::Failure(cli::kExitBadArguments, "name one rollout");
  STELE_TRY(ValidateRolloutName(arguments[0]));
  const auto records = ReadPrefix(caller, RolloutPrefix(arguments[0]), 0);
  return records.ok() ? DecodeRollout(arguments[0], *records)
                      : DeniedChange(arguments[0], records.status());
}

class RolloutForgetCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    STELE_TRY_ASSIGN(const RolloutView view, ReadNamedRollout(caller, arguments));
    text::Json forgotten = text::Json::array();
    for (const auto& [id, replica] : view.roster) {
      if (view.replicas.contains(id)) continue;
      const auto request = client::DeleteOf(client::KeyRange::One(RosterKey(arguments[0], id)));
      const auto deleted = caller.client->DeleteRange(request, caller.options);
      if (!deleted.ok()) return DeniedChange(arguments[0], deleted.status());
      cli::Tell("Forgot " + text::Printable(id) + ".\n");
      forgotten.push_back(id);
    }
    cli::PrintResult(forgotten.empty() ? "No replica is lost.\n" : "",
                     {{"name", arguments[0]}, {"forgotten", forgotten}});
    return absl::OkStatus();
  }
};

class RolloutRetryCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    STELE_TRY_ASSIGN(const RolloutView view, ReadNamedRollout(caller, arguments));
    const std::string& name = arguments[0];
    if (view.state.rejections.empty()) {
      return absl::NotFoundError("no change is rejected in the rollout " + name);
    }
    const absl::Status written = WriteRollout(caller, name, view, {.turn = view.state.turn});
    if (!written.ok()) return DeniedChange(name, written);
    cli::PrintResult("The replicas try the newest configuration again.\n", {{"name", name}});
    return absl::OkStatus();
  }
};

}  // namespace

absl::Status CheckRolloutAccess(const client::Caller& caller,
                                const history::AwaitedRollouts& awaited,
                                std::vector<cli::KeyGrant> needed) {
  const absl::Status status =
      SurveyRollouts(caller, awaited.name, awaited.prefix, std::move(needed)).status();
  // Any other problem may be one that the change corrects.
  if (!absl::IsPermissionDenied(status)) return absl::OkStatus();
  return absl::PermissionDeniedError(absl::StrCat("nothing was changed: ", status.message()));
}

absl::Status AwaitRollouts(const client::Caller& caller, const history::AwaitedRollouts& awaited) {
  RolloutWait wait;
  for (const client::TimeLimit limit(awaited.timeout);; absl::SleepFor(absl::Milliseconds(250))) {
    const auto reports = SurveyRollouts(caller, awaited.name, awaited.prefix);
    const absl::Status& status = reports.status();
    if (reports.ok()) {
      if (const std::optional<absl::Status> result = wait.Take(*reports, awaited)) {
        return result->ok() ? CheckReach(awaited.changed_keys, *reports) : *result;
      }
    } else if (limit.IsOver() || !(client::IsOutage(status) || absl::IsOutOfRange(status))) {
      return status;
    }
    if (limit.IsOver()) {
      return cli::Failure(cli::kExitError,
                          "the rollout has not ended within --wait-timeout, and goes on; see "
                          "`stele rollout status`");
    }
  }
}

std::vector<cli::Command> RolloutCommands() {
  return {
      {"rollout status", "[name]", "Shows which replica runs which revision of its configuration",
       "  stele rollout status\n"
       "  stele rollout status shop --wait\n\n"
       "The replicas are `stele exec` and `stele render` with --rollout.\n",
       cli::Prepare<RolloutStatusCommand>},
      {"rollout retry", "<name>", "Lets the replicas try a rejected configuration again",
       "Use it if the cause of the failure was outside the keys.\n",
       cli::Prepare<RolloutRetryCommand>},
      {"rollout forget", "<name>", "Stops counting the replicas that are lost",
       "Use it when you know that their programs no longer run. One that returns counts again.\n",
       cli::Prepare<RolloutForgetCommand>},
  };
}

}  // namespace stele::delivery
