#include "tests/sim/recovery/site.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "src/storage/member/restore_backup.h"
#include "src/storage/replace_file.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/etcd_model.h"

namespace stele::sim {
namespace {

constexpr Micros kLookInterval = 10 * kMillisecond;
constexpr Micros kCommandTimeout = 5 * kSecond;

void Require(const absl::Status& status, const std::string& what) {
  if (!status.ok()) throw Violation(absl::StrCat(what, " failed: ", status.message()));
}

}  // namespace

std::string InitialClusterOf(const std::vector<Machine*>& machines) {
  return absl::StrJoin(machines, ",", [](std::string* out, Machine* machine) {
    absl::StrAppend(out, machine->flags().name, "=", machine->flags().peer_url);
  });
}

Site::Site(std::uint64_t seed, int machines, const std::vector<std::string>& member_flags,
           bool prints)
    : prints_(prints), random_(seed, "site"), switchboard_(seed) {
  const auto trace = [this](std::string_view who, std::string_view line) { OnLog(who, line); };
  for (int number = 1; number <= machines; ++number) {
    const MemberFlags flags{.name = absl::StrCat("m", number),
                            .peer_url = absl::StrCat("http://192.0.2.", number, ":2380"),
                            .others = member_flags};
    owned_.push_back(std::make_unique<Machine>(
        number, flags, Machine::Dependencies{&queue_, &switchboard_, &images_, seed, trace}));
    machines_.push_back(owned_.back().get());
  }
}

void Site::Trace(std::string_view who, std::string_view line) const {
  if (!prints_) return;
  absl::PrintF("%8.3f %s: %s\n", static_cast<double>(now()) / kSecond, std::string(who),
               std::string(line));
}

// The logger would swallow an exception, so RunFor throws it.
void Site::OnLog(std::string_view who, std::string_view line) {
  Trace(who, line);
  if (has_damage_ || !line.starts_with("quarantine: ") || !needless_quarantine_.empty()) return;
  // A member that a spare has replaced returns by way of a quarantine.
  if (line.ends_with(server::kReturnCause)) return NoteDamage();
  needless_quarantine_ = absl::StrCat("intact: ", std::string(who), " logs ", std::string(line));
}

void Site::RunFor(Micros time) {
  const Micros end = now() + time;
  while (queue_.RunNext(end)) {
    if (!needless_quarantine_.empty()) throw Violation(needless_quarantine_);
  }
}

bool Site::RunUntil(const std::function<bool()>& done, Micros patience) {
  const Micros end = now() + patience;
  while (!done() && now() < end) RunFor(kLookInterval);
  return done();
}

void Site::SetWriteInterval(Micros interval) {
  write_interval_ = interval;
  ++client_;
  if (interval > 0) WriteOften(client_);
}

void Site::WriteOften(std::uint64_t client) {
  queue_.After(random_.Exponential(static_cast<double>(write_interval_)), [this, client] {
    if (client != client_) return;
    Machine* const machine = machines_[random_.Below(machines_.size())];
    if (machine->is_ready()) Write(machine, [](bool /*acknowledged*/) {});
    WriteOften(client);
  });
}

void Site::Write(Machine* machine, std::function<void(bool)> done) {
  const std::string key = absl::StrCat("w", ++writes_);
  auto answer = [this, machine, key, done = std::move(done)](const storage::CommandResult& result) {
    // While a process is destroyed, the machine no longer has it.
    const bool acknowledged =
        result.status.ok() && machine->daemon() != nullptr && machine->daemon()->is_alive();
    if (acknowledged) {
      ledger_.OnAcknowledged(key, result.revision);
      Trace(machine->flags().name, absl::StrCat("acknowledges ", key, " at ", result.revision));
    }
    done(acknowledged);
  };
  machine->daemon()->Post([daemon = machine->daemon(), key, answer = std::move(answer)] {
    stelepb::Command command;
    command.mutable_put()->set_key(key);
    daemon->member().replica().proposals().Propose(&command, answer);
  });
}

std::vector<Machine*> Site::Serving() {
  struct Probe {
    std::vector<Machine*> serving;
    int open = 0;
  };
  const auto probe = std::make_shared<Probe>();
  for (Machine* machine : machines_) {
    if (!machine->is_ready()) continue;
    ++probe->open;
    Write(machine, [probe, machine](bool acknowledged) {
      if (acknowledged) probe->serving.push_back(machine);
      --probe->open;
    });
  }
  RunUntil([&] { return probe->open == 0; }, 2 * kSecond);
  std::vector<Machine*> serving = probe->serving;
  std::erase_if(serving, [](const Machine* machine) { return !machine->is_ready(); });
  std::ranges::sort(serving, {}, &Machine::number);
  return serving;
}

stelepb::Command SettingCommand(const std::string& name, const std::string& value) {
  stelepb::Command command;
  command.mutable_setting()->set_name(name);
  command.mutable_setting()->set_value(value);
  return command;
}

absl::Status Site::Propose(Machine* at, const stelepb::Command& command) {
  const auto answer = std::make_shared<std::optional<absl::Status>>();
  if (at->is_ready()) {
    at->daemon()->Post([daemon = at->daemon(), copy = command, answer]() mutable {
      daemon->member().replica().proposals().Propose(
          &copy, [answer](const storage::CommandResult& result) { *answer = result.status; });
    });
    RunUntil([&] { return answer->has_value(); }, kCommandTimeout);
  }
  return answer->value_or(absl::UnavailableError("no answer"));
}

void Site::Stop(Machine* machine) {
  if (machine->daemon() != nullptr) machine->daemon()->AskToStop();
  RunUntil([machine] { return machine->daemon() == nullptr; }, kCommandTimeout);
  machine->Kill(/*cut_power=*/false);
  machine->CancelStart();
}

std::optional<MemberRecords> Site::AddMember(Machine* at, const std::string& url) {
  stelepb::Command change;
  stelepb::MemberRecord* const member = change.mutable_member_add()->mutable_member();
  member->set_id(random_.Next());
  member->add_peer_urls(url);
  member->set_is_learner(true);
  member->set_voter_when_ready(true);
  return ChangeMembers(at, change);
}

std::optional<MemberRecords> Site::RemoveMember(Machine* at, std::uint64_t id) {
  stelepb::Command change;
  change.mutable_member_remove()->set_member_id(id);
  return ChangeMembers(at, change);
}

std::optional<MemberRecords> Site::UpdateMember(Machine* at, std::uint64_t id,
                                                const std::string& url) {
  stelepb::Command change;
  change.mutable_member_update()->set_member_id(id);
  change.mutable_member_update()->add_peer_urls(url);
  return ChangeMembers(at, change);
}

std::optional<MemberRecords> Site::ChangeMembers(Machine* at, const stelepb::Command& change) {
  if (!at->is_ready()) return std::nullopt;
  const auto answer = std::make_shared<std::optional<absl::StatusOr<MemberRecords>>>();
  at->daemon()->Post([daemon = at->daemon(), change, answer] {
    daemon->member().peers().membership().Change(
        change, [answer](absl::StatusOr<MemberRecords> members) { *answer = std::move(members); });
  });
  RunUntil([&] { return answer->has_value(); }, kCommandTimeout);
  const absl::StatusOr<MemberRecords> members =
      answer->value_or(absl::DeadlineExceededError("no answer"));
  Trace("operator", absl::StrCat(change.ShortDebugString(), " at ", at->flags().name, ": ",
                                 members.status().ToString()));
  return members.ok() ? std::optional(*members) : std::nullopt;
}

void Site::SaveBackup(Machine* at) {
  const auto is_over = std::make_shared<bool>(false);
  at->daemon()->Post([this, daemon = at->daemon(), is_over] {
    daemon->member().maintenance().MakeBackup(/*asks_for_own_format=*/true, [this,
                                                                             is_over](auto source) {
      *is_over = true;
      if (!source.ok()) return;
      const absl::StatusOr<std::string> content = (*source)->Read((*source)->content_bytes() + 1);
      if (content.ok()) backup_ = *content + (*source)->Hash();
    });
  });
  RunUntil([&] { return *is_over; }, kCommandTimeout);
}

void Site::RestoreBackup(Machine* machine, const std::string& initial_cluster) {
  MemberFlags& flags = machine->flags();
  flags.data_dir = absl::StrCat("/simulated-", ++restores_);
  flags.initial_cluster = initial_cluster;
  flags.joins = false;
  flags.force_new_cluster = false;
  machine->Kill(/*cut_power=*/false);
  Require(storage::ReplaceFile(machine->disk()->files(), "/", "backup", backup_), "a copy");
  const server::RestoreRequest request{.backup = "/backup",
                                       .data_dir = flags.data_dir,
                                       .members = *server::ParseInitialCluster(initial_cluster),
                                       .name = flags.name,
                                       .token = "etcd-cluster",
                                       .jump = {}};
  Require(server::RestoreBackup(machine->disk(), request, [](std::uint64_t) {}).status(),
          "a restore");
}

void Site::ImportEtcd(const std::vector<Machine*>& machines) {
  const auto listed = *server::ParseInitialCluster(InitialClusterOf(machines));
  server::ImportedMember member;
  member.has_state = true;
  stelepb::ImportOrigin* const origin = member.state.mutable_origin();
  origin->set_history_id(random_.Next());
  origin->set_last_term(2);
  origin->set_last_index(1 + random_.Below(50));
  origin->set_term(2);
  for (Machine* machine : machines) {
    machine->flags().initial_cluster = InitialClusterOf(machines);
    const server::BootstrapPlan plan =
        server::PlanFounding(listed, machine->flags().name, "etcd-cluster", "");
    member.identity = plan.identity;
    member.state.mutable_members()->Assign(plan.members.begin(), plan.members.end());
    imports_[machine->number()] = member;
    StageImport(machine, member);
  }
}

bool Site::was_etcd(const Machine* machine) const { return imports_.contains(machine->number()); }

void Site::ImportEtcdAgain(Machine* machine) {
  server::ImportedMember member = imports_.at(machine->number());
  member.has_state = imports_.size() == 1;
  if (member.has_state) member.state.mutable_origin()->set_history_id(random_.Next());
  StageImport(machine, member);
}

void Site::StageImport(Machine* machine, const server::ImportedMember& member) {
  const std::string& dir = machine->flags().data_dir;
  Require(LeaveEtcdFiles(machine->disk()->files(), dir), "etcd");
  const auto staging = server::ImportStaging::Begin(machine->disk(), dir);
  Require(staging.ok() ? (*staging)->Complete(member) : staging.status(), "an import");
}

Holdings Site::CurrentHoldings() {
  Holdings holdings;
  for (const Machine* machine : machines_) holdings.Add(machine->CopyDisk().get(), images_);
  return holdings;
}

void Site::Check() {
  ledger_.CheckDisks(CurrentHoldings());
  for (Machine* machine : machines_) {
    if (!machine->is_ready()) continue;
    ledger_.CheckState(machine->flags().name, *machine->daemon()->member().replica().View());
  }
}

}  // namespace stele::sim
