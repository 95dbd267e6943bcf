#include "src/stele/quota/commands.h"

#include <array>
#include <cstdint>
#include <iostream>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/base/quota_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"
#include "src/base/text/printable.h"
#include "src/client/server_errors.h"
#include "src/command/own_grants.h"
#include "src/command/progress.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/quota/amount.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/quota_use.h"

namespace stele::quota {
namespace {

using Limits = stelepb::QuotaLimits;

absl::Status Usage(const std::string& text) { return cli::Failure(cli::kExitBadArguments, text); }

struct LimitFlag {
  enum class For : std::uint8_t { kPrefix, kUser, kBoth };
  const char* name;
  For target;
  AmountKind kind;
  void (*set)(Limits*, double);
  const char* help;
};

constexpr auto kLimitFlags = std::to_array<LimitFlag>({
    {"keys",
     LimitFlag::For::kPrefix,
     {},
     [](Limits* to, double n) { to->set_keys(static_cast<std::int64_t>(n)); },
     "The live keys under the prefix, such as 100000"},
    {"bytes",
     LimitFlag::For::kPrefix,
     {.is_bytes = true},
     [](Limits* to, double n) { to->set_bytes(static_cast<std::int64_t>(n)); },
     "The size of those keys and their values, such as 1GiB"},
    {"writes",
     LimitFlag::For::kBoth,
     {.is_rate = true},
     [](Limits* to, double n) { to->set_writes(n); },
     "Write requests to each member, such as 200/s"},
    {"write-bytes",
     LimitFlag::For::kBoth,
     {true, true},
     [](Limits* to, double n) { to->set_write_bytes(n); },
     "Bytes written through each member, such as 5MiB/s"},
    {"reads",
     LimitFlag::For::kBoth,
     {.is_rate = true},
     [](Limits* to, double n) { to->set_reads(n); },
     "Read requests to each member, such as 1000/s"},
    {"watches",
     LimitFlag::For::kUser,
     {},
     [](Limits* to, double n) { to->set_watches(static_cast<std::int64_t>(n)); },
     "The user's watches on each member, such as 1000"},
    {"leases",
     LimitFlag::For::kUser,
     {},
     [](Limits* to, double n) { to->set_leases(static_cast<std::int64_t>(n)); },
     "The user's leases, such as 500"},
});

// --prefix or --for-user.
class Subject {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    flags.Add("prefix", &prefix_, "The quota is for the keys under this prefix");
    flags.Add("for-user", &user_, "The quota is for this user's requests");
  }

  absl::StatusOr<QuotaName> Name(const cli::Arguments& arguments) const {
    if (!arguments.empty() || flags_->IsGiven("prefix") == !user_.empty()) {
      return Usage("give either --prefix PREFIX or --for-user NAME; --user is the one who logs in");
    }
    return QuotaName{!user_.empty(), user_.empty() ? prefix_ : user_};
  }

 private:
  const cli::FlagSet* flags_ = nullptr;
  std::string prefix_;
  std::string user_;
};

// Its version is 0 if there is no such quota.
struct StoredQuota {
  stelepb::QuotaUse use;
  std::uint64_t version = 0;
};

absl::StatusOr<StoredQuota> ReadQuota(const client::Caller& caller, const QuotaName& name) {
  const auto listed = client::ListSettings(caller, QuotaSetting(name));
  if (!listed.ok()) return listed.status();
  StoredQuota stored;
  if (listed->settings().empty() || listed->settings(0).name() != QuotaSetting(name)) return stored;
  STELE_TRY_ASSIGN(const stelepb::QuotasResponse all, client::Quotas(caller));
  for (const stelepb::QuotaUse& use : all.quotas()) {
    if (use.is_user() == name.is_user && use.name() == name.name) stored.use = use;
  }
  stored.use.mutable_limits()->ParseFromString(listed->settings(0).value());
  stored.version = listed->settings(0).version();
  return stored;
}

void WarnOfDoubts(const client::Caller& caller, const stelepb::QuotaUse& use) {
  const Limits& limits = use.limits();
  if (!limits.warn_only() && ((limits.keys() > 0 && use.keys() >= limits.keys()) ||
                              (limits.bytes() > 0 && use.bytes() >= limits.bytes()))) {
    cli::Warn("the prefix is at its limit already, so new keys are refused from now on");
  }
  if (!use.is_user()) {
    if (use.name().empty()) cli::Warn("the prefix is empty, so the quota is for all keys");
    if (limits.keys() > 0 || limits.bytes() > 0) {
      cli::Warn(absl::StrCat(
          "old versions do not count against this quota, so overwrites can still fill the store "
          "with history. Compact regularly (--auto-compaction-retention)",
          limits.write_bytes() > 0 ? "" : ", and limit the growth with --write-bytes"));
    }
    return;
  }
  if (const auto auth = caller.client->AuthStatus(caller.options); auth.ok() && !auth->enabled()) {
    cli::Warn("authentication is off, so requests have no user and the quota has no effect yet");
  }
}

class SetCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    subject_.Register(flags);
    for (std::size_t i = 0; i < kLimitFlags.size(); ++i) {
      flags.Add(kLimitFlags[i].name, &texts_[i], kLimitFlags[i].help);
    }
    flags.Add("warn-only", &only_warns_,
              "Count and log what exceeds the quota, but refuse nothing");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    STELE_TRY_ASSIGN(const QuotaName name, subject_.Name(arguments));
    absl::StatusOr<StoredQuota> stored = ReadQuota(caller, name);
    if (!stored.ok()) return stored.status();
    Limits limits = stored->use.limits();
    STELE_TRY(ApplyFlags(name, &limits));
    if (name.is_user &&
        client::IsUserNotFound(caller.client->UserGet(name.name, caller.options).status())) {
      return absl::NotFoundError(absl::StrCat("there is no user ", text::Quoted(name.name),
                                              "; add it first with `stele user add`"));
    }
    stelepb::SettingChange change;
    change.set_name(QuotaSetting(name));
    change.set_value(limits.SerializeAsString());
    change.set_check_version(true);
    const auto keys =
        name.is_user ? absl::NotFoundError("")
                     : caller.client->Range(
                           client::GetOf(client::KeyRange::Prefix(name.name), {.count_only = true}),
                           caller.options);
    cli::Progress progress("counting keys", keys.ok() ? keys->count() : 0);
    // Each change counts some of the keys that were there before.
    for (std::int64_t counted = 0;;) {
      change.set_if_version(stored->version);
      STELE_TRY(client::ChangeSetting(caller, change).status());
      stored = ReadQuota(caller, name);
      if (!stored.ok()) return stored.status();
      if (!stored->use.is_counting()) break;
      progress.Advance(stored->use.keys() - std::exchange(counted, stored->use.keys()));
    }
    progress.Clear();
    cli::PrintResult(status::QuotaTable({stored->use}), status::QuotaJson(stored->use));
    WarnOfDoubts(caller, stored->use);
    return absl::OkStatus();
  }

 private:
  absl::Status ApplyFlags(const QuotaName& name, Limits* limits) const {
    for (std::size_t i = 0; i < kLimitFlags.size(); ++i) {
      const LimitFlag& flag = kLimitFlags[i];
      if (!flags_->IsGiven(flag.name)) continue;
      if (flag.target == (name.is_user ? LimitFlag::For::kPrefix : LimitFlag::For::kUser)) {
        return Usage(
            absl::StrCat("--", flag.name, " needs ", name.is_user ? "--prefix" : "--for-user"));
      }
      const std::optional<double> amount = ParseAmount(texts_[i], flag.kind);
      if (!amount) {
        const std::string help = flag.help;
        return Usage(absl::StrCat("--", flag.name, ": expected an amount",
                                  help.substr(help.rfind(',') + 1), ", or 0 for no limit"));
      }
      flag.set(limits, *amount);
    }
    if (flags_->IsGiven("warn-only")) limits->set_warn_only(only_warns_);
    return absl::OkStatus();
  }

  const cli::FlagSet* flags_ = nullptr;
  Subject subject_;
  std::array<std::string, kLimitFlags.size()> texts_;
  bool only_warns_ = false;
};

class DeleteCommand {
 public:
  void Register(cli::FlagSet& flags) { subject_.Register(flags); }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    STELE_TRY_ASSIGN(const QuotaName name, subject_.Name(arguments));
    STELE_TRY_ASSIGN(const StoredQuota stored, ReadQuota(caller, name));
    if (stored.version == 0) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("there is no quota for ", text::Quoted(name.name),
                                       "; see `stele quota list`"));
    }
    stelepb::SettingChange change;
    change.set_name(QuotaSetting(name));
    change.set_remove(true);
    STELE_TRY(client::ChangeSetting(caller, change).status());
    cli::PrintResult("The quota is deleted.\n",
                     {{name.is_user ? "user" : "prefix", text::Printable(name.name)}});
    return absl::OkStatus();
  }

 private:
  Subject subject_;
};

struct ListCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                          const cli::Arguments& /*arguments*/) {
    status::Surveyor surveyor = status::SurveyorOf(session);
    bool only_own = false;
    const auto quotas = status::ClusterQuotas(surveyor, surveyor.Run(), &only_own);
    if (!quotas.ok()) return quotas.status();
    if (only_own) std::cerr << cli::kOnlyReadableNote;
    if (session.format() != cli::Format::kJson) {
      cli::Session::Write(quotas->empty() ? "No quotas.\n" : status::QuotaTable(*quotas));
      return absl::OkStatus();
    }
    for (const stelepb::QuotaUse& use : *quotas) {
      cli::Session::Write(text::JsonText(status::QuotaJson(use)) + "\n");
    }
    return absl::OkStatus();
  }
};

}  // namespace

std::vector<cli::Command> Commands() {
  return {{"quota set", "", "Limits what is stored under a prefix, or what a user may do",
           "  stele quota set --prefix /registry/events/ --bytes 1GiB --write-bytes 5MiB/s\n"
           "  stele quota set --for-user ci --writes 200/s --watches 1000 --warn-only\n\n"
           "Limits that are not given stay as they are, and 0 removes one.\n",
           cli::Prepare<SetCommand>},
          {"quota list", "", "Shows the quotas, their use and their refusals", "",
           cli::Prepare<ListCommand>},
          {"quota delete", "", "Removes a quota",
           "  stele quota delete --prefix /registry/events/\n", cli::Prepare<DeleteCommand>}};
}

}  // namespace stele::quota
