// stele cluster set, show, hold and resize.
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/pki/address.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/client/boot_time.h"
#include "src/command/grants.h"
#include "src/command/listing.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {
namespace {

using stelepb::ClusterPolicy;

// Returns the policy as it is afterwards.
absl::StatusOr<ClusterPolicy> ChangePolicy(
    const client::Caller& caller, const std::function<absl::Status(ClusterPolicy*)>& change) {
  while (true) {
    const auto listed = client::ListSettings(caller, pki::kPolicySetting);
    if (!listed.ok()) return cli::WithRootAdvice(listed.status());
    const stelepb::Setting stored =
        listed->settings().empty() ? stelepb::Setting() : listed->settings(0);
    ClusterPolicy policy;
    if (!policy.ParseFromString(stored.value())) policy.Clear();
    absl::Status status = change(&policy);
    if (status.ok() && policy.SerializeAsString() != stored.value()) {
      status =
          PutSetting(caller, pki::kPolicySetting, policy.SerializeAsString(), stored.version());
    }
    if (status.ok()) return policy;
    if (!absl::IsAborted(status)) return status;
  }
}

std::string PolicyText(const ClusterPolicy& policy) {
  if (policy.voters() == 0) return "The number of voters is not set, so there are no spares.\n";
  std::string text = absl::StrCat("Members beyond ", policy.voters(), " voters are spares. ");
  if (policy.replace_after_ms() == 0) return text + "Replacement is off.\n";
  absl::StrAppend(&text, "A spare replaces a voter that is silent for ",
                  absl::FormatDuration(absl::Milliseconds(policy.replace_after_ms())), ".\n");
  if (const absl::Time until = absl::FromUnixMillis(policy.hold_until_ms()); until > absl::Now()) {
    absl::StrAppend(&text, "Replacement is on hold until ", cli::OutputTime(until), ".\n");
  }
  return text;
}

text::Json PolicyJson(const ClusterPolicy& policy) {
  return {{"voters", policy.voters()},
          {"replace_after_ms", policy.replace_after_ms()},
          {"hold_until_ms", policy.hold_until_ms()}};
}

class SetCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("voters", &voters_, "Members that are added beyond this number are spares; or off");
    flags.Add("replace-after", &replace_after_,
              "A spare replaces a voter that is silent for this long, such as 10m; or off");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    if (voters_.empty() && replace_after_.empty()) {
      return cli::Failure(cli::kExitBadArguments, "give --voters or --replace-after");
    }
    const auto policy = ChangePolicy(caller, [this](ClusterPolicy* each) { return Apply(each); });
    if (!policy.ok()) return policy.status();
    cli::PrintResult(PolicyText(*policy), PolicyJson(*policy));
    if (policy->replace_after_ms() > 0 && policy->replace_after_ms() < 120'000) {
      cli::Warn("a member that reboots may be silent for longer than that, and would be replaced");
    }
    const auto listed = caller.client->MemberList(/*linearizable=*/false, caller.options);
    if (!listed.ok() || policy->voters() == 0) return absl::OkStatus();
    const auto voters =
        std::ranges::count(listed->members(), false, &etcdserverpb::Member::islearner);
    if (std::cmp_greater(voters, policy->voters())) {
      cli::Warn(absl::StrCat("the cluster keeps its ", voters, " voters until you remove some"));
    }
    if (voters < listed->members_size()) {
      cli::Warn("every learner now counts as a spare, and may become a voter");
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Apply(ClusterPolicy* policy) const {
    constexpr std::uint32_t kVotersMax = 9;
    if (voters_ == "off" || voters_ == "0") {
      policy->clear_voters();
      policy->clear_replace_after_ms();
    } else if (std::uint32_t voters = 0; !voters_.empty()) {
      if (!absl::SimpleAtoi(voters_, &voters) || voters == 0 || voters > kVotersMax) {
        return cli::Failure(cli::kExitBadArguments, "--voters: must be from 1 to 9, or off");
      }
      policy->set_voters(voters);
    }
    if (replace_after_ == "off" || replace_after_ == "0") {
      policy->clear_replace_after_ms();
    } else if (!replace_after_.empty()) {
      const absl::StatusOr<absl::Duration> period = text::ParseDuration(replace_after_);
      if (!period.ok() || *period < absl::Seconds(1) || *period > absl::Hours(365 * 24)) {
        return cli::Failure(cli::kExitBadArguments,
                            "--replace-after: must be from 1s to 365d, such as 10m, or off");
      }
      policy->set_replace_after_ms(absl::ToInt64Milliseconds(*period));
    }
    if (policy->replace_after_ms() == 0 || policy->voters() >= 3) return absl::OkStatus();
    return cli::Failure(
        cli::kExitBadArguments,
        "--replace-after: needs --voters of 3 or more, because fewer have no quorum "
        "without the silent one");
  }

  std::string voters_;
  std::string replace_after_;
};

class ShowCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& caller,
                          const cli::Arguments& /*arguments*/) {
    const auto settings = client::ListSettings(caller, "cluster/");
    if (!settings.ok()) return cli::WithRootAdvice(settings.status());
    STELE_TRY_ASSIGN(const auto listed,
                     caller.client->MemberList(/*linearizable=*/true, caller.options));
    std::map<std::string, std::string> values;
    for (const stelepb::Setting& each : settings->settings()) values[each.name()] = each.value();
    ClusterPolicy policy;
    if (!policy.ParseFromString(values[pki::kPolicySetting])) policy.Clear();
    std::vector<text::Strings> rows = {{"MEMBER", "ID", "ROLE", "ZONE", "MAY LEAD"}};
    text::Json json = PolicyJson(policy);
    json["members"] = text::Json::array();
    const char* const learner = policy.voters() > 0 ? "spare" : "learner";
    for (const etcdserverpb::Member& member : listed.members()) {
      stelepb::MemberPlacement placement;
      const std::string& value = values[pki::MemberSetting(pki::kPlacementsPrefix, member.id())];
      if (!placement.ParseFromString(value)) placement.Clear();
      const std::string id = absl::StrCat(absl::Hex(member.id()));
      const char* const role = member.islearner() ? learner : "voter";
      rows.push_back({member.name(), id, role, placement.zone().empty() ? "-" : placement.zone(),
                      placement.never_leads() ? "no" : "yes"});
      json["members"].push_back({{"name", member.name()},
                                 {"id", id},
                                 {"role", role},
                                 {"zone", placement.zone()},
                                 {"never_leads", placement.never_leads()}});
    }
    if (session.format() != cli::Format::kJson) cli::Session::Write(PolicyText(policy) + "\n");
    return cli::PrintListing(session, rows, json);
  }
};

class HoldCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("for", &duration_, "How long nobody is replaced, such as 2h; 0 ends a hold");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    const absl::StatusOr<absl::Duration> hold =
        duration_ == "0" ? absl::ZeroDuration() : text::ParseDuration(duration_);
    if (!hold.ok() || *hold > absl::Hours(365 * 24)) {
      return cli::Failure(cli::kExitBadArguments, "--for: give up to 365d, such as 2h, or 0");
    }
    const auto policy = ChangePolicy(caller, [&hold](ClusterPolicy* each) {
      const bool ends = *hold == absl::ZeroDuration();
      each->set_hold_until_ms(ends ? 0 : absl::ToUnixMillis(absl::Now() + *hold));
      return absl::OkStatus();
    });
    if (policy.ok()) cli::PrintResult(PolicyText(*policy), PolicyJson(*policy));
    return policy.status();
  }

 private:
  std::string duration_;
};

class ResizeCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.AddDuration("wait", &wait_, "How long to keep trying while the cluster refuses");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) {
    if (arguments.size() != 1 || !absl::SimpleAtoi(arguments[0], &size_) || size_ == 0) {
      return cli::Failure(cli::kExitBadArguments, "cluster resize needs the number of pods");
    }
    // An upgrade that has stopped the cluster must not keep Helm from rolling it back.
    const char* const current = std::getenv("CURRENT_REPLICAS");
    if (current != nullptr && arguments[0] == current) {
      const auto listed = caller.client->MemberList(/*linearizable=*/true, caller.options);
      if (!listed.ok()) {
        cli::Warn(
            absl::StrCat(listed.status().message(), "; the size stays, so nothing is changed"));
        cli::PrintResult("", {{"pods", size_}});
        return absl::OkStatus();
      }
    }
    const client::TimeLimit limit(wait_);
    absl::Status status;
    for (absl::Status logged; !(status = Attempt(caller)).ok() && !limit.IsOver();
         logged = status) {
      if (absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status)) break;
      if (status != logged) cli::Warn(absl::StrCat(status.message(), "; retrying"));
      absl::SleepFor(absl::Milliseconds(500));
    }
    if (status.ok()) {
      cli::PrintResult(absl::StrCat("The cluster admits the pods 0 to ", size_ - 1, ".\n"),
                       {{"pods", size_}});
    } else if (former_size_ && !SetSize(caller, *former_size_).ok()) {
      cli::Warn("removed pods cannot return until you run this command with the former size");
    }
    return status;
  }

 private:
  absl::Status SetSize(const client::Caller& caller, std::uint32_t size) {
    const auto change = [this, size](ClusterPolicy* policy) {
      if (!former_size_) former_size_ = policy->replicas();
      policy->set_replicas(size);
      return absl::OkStatus();
    };
    return ChangePolicy(caller, change).status();
  }

  // The size comes first, so that a removed pod that still runs is not added again.
  absl::Status Attempt(const client::Caller& caller) {
    STELE_TRY_ASSIGN(const auto listed,
                     caller.client->MemberList(/*linearizable=*/true, caller.options));
    std::map<std::uint32_t, std::uint64_t, std::greater<>> leaving;
    for (const etcdserverpb::Member& member : listed.members()) {
      const auto ordinal =
          member.peerurls().empty() ? std::nullopt : pki::PodOrdinalOf(member.peerurls(0));
      if (!ordinal) {
        return absl::InvalidArgumentError(
            "this is for the pods of a StatefulSet, and a member's peer URL has no ordinal");
      }
      if (*ordinal >= size_) leaving[*ordinal] = member.id();
    }
    absl::Status status = SetSize(caller, size_);
    // The chart is taking over from etcd.
    if (absl::IsUnimplemented(status) && leaving.empty()) return absl::OkStatus();
    for (const auto& [ordinal, id] : leaving) {
      if (status.ok()) status = caller.client->MemberRemove(id, caller.options).status();
      if (status.ok()) {
        cli::Tell(absl::StrCat("Removed the member of pod ", ordinal, "\n"));
      }
    }
    // A pod may have joined or repaired itself meanwhile.
    if (!status.ok() || (leaving.empty() && is_size_set_)) return status;
    is_size_set_ = true;
    return Attempt(caller);
  }

  absl::Duration wait_ = absl::Minutes(2);
  std::uint32_t size_ = 0;
  std::optional<std::uint32_t> former_size_;
  bool is_size_set_ = false;
};

}  // namespace

std::vector<cli::Command> PolicyCommands() {
  return {
      {"cluster set", "", "Sets the number of voters, and when a spare replaces one",
       "  stele cluster set --voters 3 --replace-after 10m\n", cli::Prepare<SetCommand>},
      {"cluster show", "", "Prints these settings, and each member's role and zone", "",
       cli::Prepare<ShowCommand>},
      {"cluster hold", "", "Suspends replacement during maintenance",
       "  stele cluster hold --for 2h\n", cli::Prepare<HoldCommand>},
      {"cluster resize", "<pods>", "Prepares a cluster for a new size of its StatefulSet",
       "Removes the members of the pods that will go, highest first. The Helm chart runs this.\n"
       "If the variable CURRENT_REPLICAS equals <pods>, a cluster that is down is no error.\n",
       cli::Prepare<ResizeCommand>},
  };
}

}  // namespace stele::cluster
