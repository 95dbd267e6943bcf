// service drain and undrain.
#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/pki/client_files.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/txn_builder.h"
#include "src/command/listing.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/drain_plan.h"
#include "src/stele/service/service_text.h"
#include "src/stele/supervisor/notice.h"

namespace stele::service {
namespace {

constexpr std::size_t kNoteBytesMax = 500;

std::string TitleOf(const InstanceStatus& instance) {
  return absl::StrCat(
      instance.record.service(), " ",
      instance.record.host.empty() ? instance.record.Instance() : instance.record.Address());
}

// One run of either command.
class DrainRun {
 public:
  DrainRun(const cli::Session& session, const client::Caller& caller, std::string domain,
           DrainTarget target)
      : session_(session),
        caller_(caller),
        domain_(std::move(domain)),
        target_(std::move(target)) {}

  absl::Status Drain(const std::string& note) {
    STELE_TRY(Begin());
    const service::Drain drain = {note, absl::FromUnixMillis(absl::ToUnixMillis(absl::Now())), "",
                                  target_.Scope()};
    const std::string message = note.empty() ? "drain" : "drain: " + note;
    absl::Status status;
    // First, so that no instance can start between this and the drains of the others.
    if (target_.IsWholeHost()) {
      client::TxnBuilder txn;
      for (const std::string& name : NamesOfHost(target_.host, survey_.instances)) {
        const auto known = survey_.keys.host_drains.find(name);
        if (known == survey_.keys.host_drains.end() || known->second.of_host == target_.host) {
          txn.Then(client::PutOf(kHostDrainsPrefix + name, EncodeDrain(drain)));
        }
      }
      status = Commit(txn.request(), message).status();
      if (status.ok()) status = Read();
    }
    std::map<std::string, std::string> refusals;
    if (status.ok()) {
      status = ChangeEach(message, [&](const InstanceStatus& each, const InstanceKeys& keys) {
        if (!target_.host.empty() && !IsDrainedWithHost(each, target_, instances_)) return Plan();
        const auto txn = DrainTransaction(each, keys, WithSiblings(drain, each));
        if (!txn.ok()) refusals[TitleOf(each)] = std::string(txn.status().message());
        return txn.ok() ? Plan(*txn) : Plan();
      });
    }
    if (status.ok()) status = Print();
    if (!status.ok()) return status;
    WarnOfEmptyServices();
    WarnOfUnknownHosts();
    Strings failures;
    for (const auto& [name, why] : refusals) {
      failures.push_back(absl::StrCat(name, " is not drained: ", why));
    }
    return Verdict(failures);
  }

  absl::Status Undrain() {
    absl::Status status = Begin();
    if (status.ok()) status = RefuseOnOtherHostDrain();
    if (!status.ok()) return status;
    std::map<std::string, std::string> awaited;  // the names, by key
    Strings staying;
    for (const InstanceStatus& each : instances_) {
      const bool is_drained = each.state == State::kDrained;
      if (!target_.host.empty() && is_drained && each.drain_scope != target_.Scope()) {
        staying.push_back(absl::StrCat(TitleOf(each), " stays drained, because ", each.reason,
                                       "; end that with: stele service undrain ", TitleOf(each)));
      } else if (target_.host.empty() || each.is_running || is_drained) {
        awaited[each.key] = TitleOf(each);
      }
    }
    if (awaited.empty() && !staying.empty() &&
        !survey_.keys.host_drains.contains(target_.Scope())) {
      return Verdict(staying);
    }
    if (awaited.empty() && !target_.IsWholeHost()) {
      return Verdict({target_.service + " has no running instance on that host"});
    }
    std::ranges::for_each(staying, cli::Warn);
    client::TxnBuilder hosts;
    for (const auto& [name, drain] : survey_.keys.host_drains) {
      if (!target_.IsWholeHost() || drain.of_host != target_.host) continue;
      hosts.Then(client::DeleteOf(client::KeyRange::One(kHostDrainsPrefix + name)));
    }
    if (!hosts.request().success().empty()) status = Commit(hosts.request(), "undrain").status();
    if (status.ok()) status = BringBack(awaited);
    if (status.ok()) status = Print();
    if (!status.ok()) return status;
    Strings failures;
    for (const auto& [key, name] : awaited) {
      const auto found = std::ranges::find(instances_, key, &InstanceStatus::key);
      const bool is_known = found != instances_.end();
      const bool stays = is_known && found->state == State::kDrained;
      failures.push_back(
          absl::StrCat(stays ? "" : "the drain is removed, but ", name,
                       " is not ready: ", is_known ? found->reason : "its program does not run",
                       stays ? "\nIt stays drained. Repeat the command when it is healthy, or end "
                               "its drain with: stele service undrain " +
                                   name
                             : ""));
    }
    return Verdict(failures);
  }

 private:
  using Plan = std::optional<etcdserverpb::TxnRequest>;

  static absl::Status Verdict(const Strings& failures) {
    if (failures.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrJoin(failures, "\n"));
  }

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
    return InstancesOf(target_, survey_.keys, survey_.instances).status();
  }

  absl::Status Read() {
    STELE_TRY_ASSIGN(survey_, SurveyServices(caller_, {domain_, target_.service}));
    for (const InstanceStatus& each : InstancesOf(target_, survey_.keys, survey_.instances)
                                          .value_or(std::vector<InstanceStatus>())) {
      keys_.insert(each.key);
    }
    instances_ = survey_.instances;
    std::erase_if(instances_,
                  [this](const InstanceStatus& each) { return !keys_.contains(each.key); });
    return absl::OkStatus();
  }

  // Returns whether the conditions held. The history keeps the user and the message.
  absl::StatusOr<bool> Commit(const etcdserverpb::TxnRequest& txn,
                              const std::string& message) const {
    STELE_TRY_ASSIGN(const auto response, client::CommitOrTxn(caller_, txn, message));
    return response.succeeded();
  }

  // Commits one transaction for each instance, and plans it again if the instance has changed.
  absl::Status ChangeEach(
      const std::string& message,
      const std::function<Plan(const InstanceStatus&, const InstanceKeys&)>& plan) {
    constexpr int kRounds = 10;
    std::set<std::string> done;
    for (int round = 0; round < kRounds; ++round) {
      bool is_complete = true;
      for (const InstanceStatus& each : instances_) {
        if (done.contains(each.key)) continue;
        const Plan txn = plan(each, survey_.keys.instances.at(each.key));
        STELE_TRY_ASSIGN(const bool has_held, txn ? Commit(*txn, message) : true);
        if (has_held) done.insert(each.key);
        is_complete &= has_held;
      }
      if (absl::Status read = Read(); !read.ok() || is_complete) return read;
    }
    return absl::AbortedError("the instances keep changing; run the command again");
  }

  // The drain of a host under another name is no obstacle to ending the target's own.
  absl::Status RefuseOnOtherHostDrain() const {
    const std::map<std::string, service::Drain>& drains = survey_.keys.host_drains;
    const auto own = drains.find(target_.Scope());
    if (own != drains.end() && own->second.of_host == target_.host) return absl::OkStatus();
    for (const auto& [host, drain] : drains) {
      const bool covers = std::ranges::any_of(
          instances_, [&name = host](const InstanceStatus& each) { return each.IsOnHost(name); });
      if (!covers && host != target_.host) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("the whole host is drained, so nothing was changed; end that with: stele "
                       "service undrain --host ",
                       Printable(pki::ShellWord(drain.of_host))));
    }
    return absl::OkStatus();
  }

  service::Drain WithSiblings(service::Drain drain, const InstanceStatus& instance) const {
    for (const InstanceStatus& each : instances_) {
      if (each.key != instance.key && each.is_running &&
          each.record.service() == instance.record.service()) {
        drain.siblings.push_back(each.key);
      }
    }
    return drain;
  }

  // Ends the drains, and leaves in `awaited` those that do not become ready. By host, a drain ends
  // only when its instance is healthy, so that a repeated command misses the same ones.
  absl::Status BringBack(std::map<std::string, std::string>& awaited) {
    constexpr absl::Duration kStartLimit = absl::Minutes(1);
    const absl::Duration began = client::BootTime();
    const bool is_by_host = !target_.host.empty();
    for (bool has_told = false;;) {
      const auto replaced =
          is_by_host ? ReplacedAmong(instances_, survey_.keys) : std::set<std::string>();
      absl::Status changed =
          ChangeEach("undrain", [&](const InstanceStatus& each, const InstanceKeys& keys) {
            const bool is_due =
                !is_by_host || each.without_drain == State::kReady || replaced.contains(each.key);
            const bool ends = keys.drain && awaited.contains(each.key) && is_due;
            return ends ? Plan(UndrainTransaction(each.key, keys)) : Plan();
          });
      if (!changed.ok()) return changed;
      for (const std::string& key : replaced) awaited.erase(key);
      bool is_starting = false;
      for (const InstanceStatus& each : instances_) {
        if (each.state == State::kReady) awaited.erase(each.key);
        const State state = each.state == State::kDrained ? each.without_drain : each.state;
        is_starting |= state <= State::kReady && awaited.contains(each.key);
      }
      const absl::Duration waited = client::BootTime() - began;
      const absl::Duration limit = session_.flags().command_timeout;
      if (awaited.empty() || waited > (is_starting ? std::max(limit, kStartLimit) : limit)) {
        return absl::OkStatus();
      }
      if (waited > absl::Seconds(1) && !std::exchange(has_told, true)) {
        supervisor::PrintNotice("Waiting until " + awaited.begin()->second + " is ready");
      }
      absl::SleepFor(absl::Milliseconds(200));
    }
  }

  absl::Status Print() const {
    return cli::PrintListing(session_, StateRows(instances_), StatesJson(instances_));
  }

  void WarnOfEmptyServices() const {
    const std::map<std::string, ServiceSummary> all = Summarize(survey_.instances);
    for (const auto& [name, own] : Summarize(instances_)) {
      if (all.at(name).is_down) cli::Warn(name + " has no ready instance now");
    }
  }

  void WarnOfUnknownHosts() const {
    if (target_.host.empty() || IsIpAddress(target_.host)) return;
    std::set<std::string> known;
    for (const InstanceStatus& each : survey_.instances) {
      if (!each.machine.empty()) known.insert(each.record.host);
    }
    for (const InstanceStatus& each : survey_.instances) {
      const bool is_meant = target_.IsWholeHost() || each.record.service() == target_.service;
      if (!is_meant || each.state != State::kReady || known.contains(each.record.host)) continue;
      return cli::Warn(absl::StrCat("some instances, such as ", TitleOf(each),
                                    ", do not say which host they run on; if it is this one, also "
                                    "drain it by its address"));
    }
  }

  const cli::Session& session_;
  const client::Caller caller_;
  const std::string domain_;
  const DrainTarget target_;
  ServiceSurvey survey_;
  std::set<std::string> keys_;  // of all instances that the target has meant during this run
  std::vector<InstanceStatus> instances_;  // with those keys
};

template <bool kDrains>
class DrainCommand {
 public:
  void Register(cli::FlagSet& flags) {
    domain_.Register(flags);
    flags.Add("host", &host_, "All instances on the host with this name or address");
    if (kDrains) flags.Add("note", &note_, "Why, for the list of instances and for the history");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    STELE_TRY(domain_.Validate());
    if (host_.empty() ? arguments.size() != 2 || arguments[1].empty() : arguments.size() > 1) {
      return BadUsage("name a service and the name or address of its instance, or give --host");
    }
    if (note_.size() > kNoteBytesMax) return BadUsage("--note must have at most 500 bytes");
    DrainTarget target = {.host = absl::AsciiStrToLower(host_)};
    if (arguments.size() == 2) target.instance = arguments[1];
    if (!arguments.empty()) {
      STELE_TRY_ASSIGN(const Strings path, domain_.PathOf(arguments[0]));
      if (path.size() != 1) {
        return BadUsage(Quoted(arguments[0]) + " must be the name of a service");
      }
      target.service = path.front();
    }
    DrainRun run(session, caller, domain_.value(), std::move(target));
    return kDrains ? run.Drain(note_) : run.Undrain();
  }

 private:
  DomainFlag domain_;
  std::string host_;
  std::string note_;
};

}  // namespace

std::vector<cli::Command> DrainCommands() {
  return {
      {"service drain", "[name] [instance]", "Takes instances out of rotation while they run",
       "  stele service drain web 10.0.0.7:80 --note 'looking into a memory leak'\n"
       "  stele service drain web --host web-3     the instances of one service on a host\n"
       "  stele service drain --host web-3         all instances on a host, also later ones\n"
       "\n"
       "A drain lasts until `stele service undrain`, also if the program or its host restarts.\n",
       cli::Prepare<DrainCommand<true>>},
      {"service undrain", "[name] [instance]",
       "Ends a drain, and waits until the instances are ready",
       "  stele service undrain web 10.0.0.7:80\n"
       "  stele service undrain --host web-3\n"
       "\n"
       "It exits with 1 if an instance is not ready after --command-timeout. One that is still\n"
       "starting gets at least a minute. With --host, one that is not healthy stays drained.\n",
       cli::Prepare<DrainCommand<false>>},
  };
}

}  // namespace stele::service
