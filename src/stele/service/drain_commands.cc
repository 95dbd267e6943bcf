// service drain and undrain.
#include <algorithm>
#include <functional>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/listing.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/drain_plan.h"
#include "src/stele/service/service_text.h"
#include "src/stele/supervisor/notice.h"

namespace stele::service {
namespace {

constexpr std::size_t kNoteBytesMax = 500;

// One run of either command.
class DrainRun {
 public:
  DrainRun(const cli::Session& session, const client::Caller& caller, std::string domain,
           DrainTarget target)
      : session_(session),
        caller_(caller),
        domain_(std::move(domain)),
        target_(std::move(target)) {}

  absl::Status Drain(const std::string& note, bool allows_outage) {
    STELE_TRY(Begin());
    const service::Drain drain = {note, absl::FromUnixMillis(absl::ToUnixMillis(absl::Now()))};
    STELE_TRY(CarryOut(note.empty() ? "drain" : "drain: " + note, [&] {
      return PlanDrain(target_, survey_, instances_, drain, allows_outage);
    }));
    return Conclude(DrainFailures(target_, instances_));
  }

  absl::Status Undrain() {
    constexpr absl::Duration kStartLimit = absl::Minutes(1);
    STELE_TRY(Begin());
    const absl::Duration began = client::BootTime();
    for (bool has_told = false;;) {
      STELE_TRY(CarryOut("undrain", [this] { return PlanUndrain(target_, survey_, instances_); }));
      const Strings failures = UndrainFailures(target_, instances_);
      const bool is_starting =
          std::ranges::contains(instances_, State::kStarting, &InstanceStatus::state);
      const absl::Duration waited = client::BootTime() - began;
      const absl::Duration limit = session_.flags().command_timeout;
      if (failures.empty() || waited > (is_starting ? std::max(limit, kStartLimit) : limit)) {
        return Conclude(failures);
      }
      if (waited > absl::Seconds(1) && !std::exchange(has_told, true)) {
        supervisor::PrintNotice("Waiting, because " + failures.front());
      }
      absl::SleepFor(absl::Milliseconds(200));
      STELE_TRY(Read());
    }
  }

 private:
  // Finds the instances, if the user may change them all.
  absl::Status Begin() {
    const std::string prefix =
        ServicePrefix(domain_) + (target_.IsWholeHost() ? "" : target_.service + "/");
    std::vector needed = {cli::KeyGrant::ReadWrite(prefix),
                          cli::KeyGrant::ReadWrite(kHealthRoot + prefix)};
    if (target_.IsWholeHost()) needed.push_back(cli::KeyGrant::ReadWrite(kHostDrainsPrefix));
    if (absl::Status read = Read(); !read.ok() && !absl::IsPermissionDenied(read)) return read;
    if (const auto missing = cli::MissingGrants(caller_, needed); !missing.empty()) {
      const char* const hint =
          target_.IsWholeHost() ? "; to change only your own instances, also name the service" : "";
      return cli::WithGrantAdvice(
          absl::PermissionDeniedError(absl::StrCat(cli::DeniedError().message(), hint)), missing);
    }
    return InstancesOf(target_, survey_).status();
  }

  absl::Status Read() {
    STELE_TRY_ASSIGN(survey_, SurveyServices(caller_, {domain_, target_.service}));
    for (const InstanceStatus& each : InstancesOf(target_, survey_).value_or(Instances())) {
      keys_.insert(each.key);
    }
    instances_ = survey_.instances;
    std::erase_if(instances_,
                  [this](const InstanceStatus& each) { return !keys_.contains(each.key); });
    return absl::OkStatus();
  }

  // Plans from the present state until nothing is left to write. The history keeps the user and the
  // message.
  absl::Status CarryOut(const std::string& message,
                        const std::function<absl::StatusOr<Transactions>()>& plan) {
    constexpr int kConflictsMax = 10;
    for (int round = 0; round <= kConflictsMax + std::ssize(instances_); ++round) {
      STELE_TRY_ASSIGN(const Transactions transactions, plan());
      if (transactions.empty()) return absl::OkStatus();
      for (const etcdserverpb::TxnRequest& txn : transactions) {
        STELE_TRY_ASSIGN(const auto response, client::CommitOrTxn(caller_, txn, message));
        if (!response.succeeded()) break;
      }
      STELE_TRY(Read());
    }
    return absl::AbortedError("the instances keep changing; run the command again");
  }

  absl::Status Conclude(const Strings& failures) const {
    STELE_TRY(cli::PrintListing(session_, StateRows(instances_), StatesJson(instances_)));
    if (failures.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrJoin(failures, "\n"));
  }

  const cli::Session& session_;
  const client::Caller caller_;
  const std::string domain_;
  const DrainTarget target_;
  ServiceSurvey survey_;
  std::set<std::string> keys_;  // of all instances that the target has meant during this run
  Instances instances_;         // with those keys
};

template <bool kDrains>
class DrainCommand {
 public:
  void Register(cli::FlagSet& flags) {
    domain_.Register(flags);
    flags.AddRepeated("host", &hosts_, "All instances on the host with this name; may be repeated");
    if (!kDrains) return;
    flags.Add("note", &note_, "Why, for the list of instances and for the history");
    flags.Add("allow-outage", &allows_outage_, "Also drain the last ready instance of a service");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    STELE_TRY(domain_.Validate());
    if (std::ranges::contains(hosts_, "") ||
        (hosts_.empty() ? arguments.size() != 2 || arguments[1].empty() : arguments.size() > 1)) {
      return BadUsage(
          "name a service and the name or address of its instance, or give --host NAME");
    }
    if (note_.size() > kNoteBytesMax) return BadUsage("--note must have at most 500 bytes");
    DrainTarget target;
    std::set<std::string> hosts;
    for (const std::string& host : hosts_) hosts.insert(absl::AsciiStrToLower(host));
    target.hosts.assign(hosts.begin(), hosts.end());
    if (arguments.size() == 2) target.instance = absl::AsciiStrToLower(arguments[1]);
    if (!arguments.empty()) {
      STELE_TRY_ASSIGN(const Strings path, domain_.PathOf(arguments[0]));
      if (path.size() != 1) {
        return BadUsage(Quoted(arguments[0]) + " must be the name of a service");
      }
      target.service = path.front();
    }
    DrainRun run(session, caller, domain_.value(), std::move(target));
    return kDrains ? run.Drain(note_, allows_outage_) : run.Undrain();
  }

 private:
  DomainFlag domain_;
  Strings hosts_;
  std::string note_;
  bool allows_outage_ = false;
};

}  // namespace

std::vector<cli::Command> DrainCommands() {
  return {
      {"service drain", "[name] [instance]", "Takes instances out of rotation while they run",
       "  stele service drain web 10.0.0.7:80 --note 'looking into a memory leak'\n"
       "  stele service drain web --host web-3     the instances of one service on a host\n"
       "  stele service drain --host web-3         all instances on a host, also later ones\n"
       "\n"
       "A drain lasts until `stele service undrain`, also if the program or its host restarts.\n"
       "The command refuses to leave a service without a ready instance, unless it drains the\n"
       "whole host and the service runs nowhere else.\n",
       cli::Prepare<DrainCommand<true>>},
      {"service undrain", "[name] [instance]",
       "Ends a drain, and waits until the instances are ready",
       "  stele service undrain web 10.0.0.7:80\n"
       "  stele service undrain --host web-3\n"
       "\n"
       "It exits with 1 if an instance is not ready after --command-timeout. One that is still\n"
       "starting gets at least a minute. With --host, one that does not run stays drained.\n",
       cli::Prepare<DrainCommand<false>>},
  };
}

}  // namespace stele::service
