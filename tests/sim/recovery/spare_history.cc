#include "tests/sim/recovery/spare_history.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/pki/setting_names.h"
#include "src/raft/conf_change.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/runbook.h"

namespace stele::sim {
namespace {

constexpr Micros kSettlePatience = 60 * kSecond;

std::shared_ptr<const storage::ReadView> ViewAt(const Machine* machine) {
  return machine->daemon()->member().replica().View();
}

class SpareHistory {
 public:
  SpareHistory(RandomStream* random, Site* site, int voters, Tally* tally)
      : random_(*random), site_(*site), tally_(*tally), voters_(voters) {}

  void Play() {
    SetUp();
    site_.SetWriteInterval(random_.Pick({100, 400}) * kMillisecond);
    if (restarts_in_turn_) {
      RestartInTurn();
    } else {
      for (std::int64_t rounds = random_.Between(1, 3); rounds > 0; --rounds) Strike();
    }
    Settle();
    site_.SetWriteInterval(0);
    Run(3 * kSecond);
    site_.Check();
    for (Machine* machine : site_.machines()) {
      const std::string& name = machine->flags().name;
      if (!machine->is_ready()) throw Violation("unstable: " + name + " has stopped again");
      site_.ledger().CheckComplete(name, site_.ledger().CheckState(name, *ViewAt(machine)));
    }
    tally_["members replaced"] += ViewAt(site_.machines().front())->RemovedMembers().size();
    if (never_leads_ != nullptr) PassOverTheMemberThatNeverLeads();
  }

 private:
  void Require(const char* what, const std::function<bool()>& done, Micros patience) {
    const auto checked = [&] {
      CheckVoters();
      return done();
    };
    if (!site_.RunUntil(checked, patience)) throw Violation(what);
  }

  void Run(Micros time) {
    Require(
        "time stands still", [end = site_.now() + time, this] { return site_.now() >= end; },
        time + kSecond);
  }

  void CheckVoters() const {
    for (const Machine* machine : site_.machines()) {
      if (!machine->is_ready()) continue;
      const auto voters = std::ranges::count_if(ViewAt(machine)->Members(), server::CountsAsVoter);
      // In a joint config, the old voter and the new one both count.
      if (voters < voters_ || voters > voters_ + 1) {
        throw Violation(absl::StrCat("voters: ", voters, " instead of ", voters_));
      }
    }
  }

  void SetUp() {
    const std::vector<Machine*>& all = site_.machines();
    const std::vector<Machine*> founders(all.begin(), all.begin() + voters_);
    for (Machine* machine : all) {
      machine->flags().others.push_back(absl::StrCat("--zone=", random_.Pick({"a", "b", "c"})));
    }
    if (random_.Chance(0.3)) {
      never_leads_ = all[random_.Below(all.size())];
      never_leads_->flags().others.emplace_back("--never-lead");
    }
    for (Machine* machine : founders) {
      machine->flags().initial_cluster = InitialClusterOf(founders);
      machine->Start();
    }
    Require(
        "set-up: no cluster", [&] { return std::ranges::all_of(founders, &Machine::is_ready); },
        kSettlePatience);
    Require(
        "set-up: no policy", [&] { return SetPolicy(all.front()); }, kSettlePatience);
    for (Machine* machine : std::vector(all.begin() + voters_, all.end())) {
      std::optional<std::string> cluster;
      Require(
          "set-up: a spare cannot be added",
          [&] { return (cluster = AddUnlessListed(&site_, all.front(), machine)).has_value(); },
          kSettlePatience);
      machine->flags().initial_cluster = cluster.value_or("");
      machine->flags().joins = true;
      machine->Start();
      Require(
          "set-up: no spare", [machine] { return machine->is_ready(); }, kSettlePatience);
    }
  }

  bool SetPolicy(Machine* at) {
    stelepb::ClusterPolicy policy;
    policy.set_voters(static_cast<std::uint32_t>(voters_));
    policy.set_replace_after_ms(period_ / kMillisecond);
    return site_.Propose(at, SettingCommand(pki::kPolicySetting, policy.SerializeAsString())).ok();
  }

  Machine* Leader() const {
    for (Machine* machine : site_.machines()) {
      if (machine->is_ready() && machine->daemon()->member().replica().facts().is_leader) {
        return machine;
      }
    }
    return nullptr;
  }

  Machine* Any() { return site_.machines()[random_.Below(site_.machines().size())]; }

  // REQUIRES: all members are ready.
  Machine* AnyVoter() {
    while (true) {
      Machine* const machine = Any();
      if (!machine->daemon()->member().replica().is_learner()) return machine;
    }
  }

  void RestartInTurn() {
    ++tally_["action: rolling restart"];
    for (Machine* machine : site_.machines()) {
      random_.Chance(0.5) ? site_.Stop(machine) : machine->Kill(random_.Chance(0.5));
      Run(random_.Between(0, period_ / 2));
      machine->Start();
      Require(
          "stuck: a restart", [machine] { return machine->is_ready(); }, kSettlePatience);
      Run(2 * kSecond);
    }
    if (!ViewAt(site_.machines().front())->RemovedMembers().empty()) {
      throw Violation("eager: a rolling restart has replaced a member");
    }
  }

  // REQUIRES: all members are ready.
  void PassOverTheMemberThatNeverLeads() {
    Machine* const leader = Leader();
    if (leader == never_leads_) throw Violation("--never-lead: the member keeps leading");
    const server::RaftFacts& facts = never_leads_->daemon()->member().replica().facts();
    const std::uint64_t transfers = facts.transfers;
    server::ClusterMember* const member = &leader->daemon()->member();
    if (const double way = random_.Fraction(); way < 1.0 / 3) {
      ++tally_["action: stop the leader beside --never-lead"];
      site_.Stop(leader);
    } else if (way < 2.0 / 3) {
      ++tally_["action: remove the leader beside --never-lead"];
      site_.RemoveMember(leader, member->replica().member_id());
    } else {
      ++tally_["action: the leader cannot serve beside --never-lead"];
      leader->daemon()->Post([member] { member->leadership().LetAnotherLead("simulated"); });
    }
    site_.RunFor(2 * kSecond);
    if (facts.is_leader || facts.transfers != transfers) {
      throw Violation("--never-lead: the member was chosen although another was fit");
    }
  }

  void Strike() {
    const double choice = random_.Fraction();
    if (choice < 0.25) {
      LoseVoter();
    } else if (choice < 0.45) {
      CrashLeaderInChange();
    } else {
      for (std::int64_t left = random_.Between(1, 5); left > 0; --left) {
        Disturb();
        Run(random_.Between(0, 2 * period_));
      }
    }
    site_.Check();
  }

  // In an otherwise healthy cluster the replacement must come, and not before its time.
  void LoseVoter() {
    ++tally_["action: lose a voter and await its replacement"];
    Settle();
    Machine* const lost = AnyVoter();
    const std::uint64_t id = lost->daemon()->member().replica().member_id();
    const Micros lost_at = site_.now();
    lost->Kill(/*cut_power=*/true);
    const auto is_replaced = [&] {
      return Leader() != nullptr && !server::HasMember(ViewAt(Leader())->Members(), {id});
    };
    Require("stuck: a lost voter is not replaced", is_replaced, kSettlePatience);
    if (site_.now() < lost_at + period_) throw Violation("eager: replaced before the period ended");
    if (random_.Chance(0.5)) return;
    ++tally_["action: late return"];
    const std::string kept = lost->flags().data_dir + "/member/replaced";
    lost->Start();
    Require(
        "stuck: no return", [lost] { return lost->is_ready(); }, kSettlePatience);
    if (!lost->disk()->files()->Exists(kept + "/wal")) throw Violation("deleted: " + kept);
  }

  void CrashLeaderInChange() {
    Settle();
    Machine* const lost = AnyVoter();
    const std::string mark =
        pki::MemberSetting(pki::kReplacedPrefix, lost->daemon()->member().replica().member_id());
    lost->Kill(/*cut_power=*/true);
    // The change follows its mark within a few round trips.
    const Micros end = site_.now() + kSettlePatience;
    while (Leader() == nullptr || ViewAt(Leader())->Settings(mark).empty()) {
      if (site_.now() > end) throw Violation("stuck: a lost voter is not marked");
      site_.RunFor(Leader() != nullptr && IsAboutToReplace() ? kMillisecond / 2
                                                             : 50 * kMillisecond);
    }
    Machine* const leader = Leader();
    for (int i = 0; i < 100 && !IsJoint(leader); ++i) site_.RunFor(kMillisecond / 4);
    site_.RunFor(random_.Between(0, random_.Pick({1, 5, 20}) * kMillisecond));
    ++tally_[IsJoint(leader) ? "action: crash the leader in the joint config"
                             : "action: crash the leader just after the joint config"];
    leader->Kill(random_.Chance(0.5));
    if (random_.Chance(0.5)) lost->StartAfter(random_.Between(0, 2 * kSecond));
    leader->StartAfter(random_.Between(0, 2 * period_));
    Run(random_.Between(0, 3 * period_));
  }

  bool IsJoint(Machine* machine) {
    if (!machine->is_ready()) return false;
    const auto is_joint = std::make_shared<std::optional<bool>>();
    machine->daemon()->Post([daemon = machine->daemon(), is_joint] {
      daemon->member().replica().raft_loop().Post(
          server::NodeInput{[is_joint](const raft::RawNode& node) {
            *is_joint = raft::IsJoint(node.GetStatus().conf_state);
          }});
    });
    for (int i = 0; i < 100 && !is_joint->has_value(); ++i) site_.RunFor(kMillisecond / 20);
    return is_joint->value_or(false);
  }

  bool IsAboutToReplace() const {
    stelepb::ReportResponse report;
    Leader()->daemon()->member().Tell(&server::Feature::Report, &report);
    const auto& silent = report.spares().silent_voters();
    return !silent.empty() && silent[0].replaced_in_ms() <= 1100;
  }

  void Disturb() {
    Machine* const machine = random_.Chance(0.3) && Leader() != nullptr ? Leader() : Any();
    switch (random_.Below(6)) {
      case 0:
        ++tally_["action: lose a machine"];
        machine->CancelStart();
        return machine->Kill(/*cut_power=*/true);
      case 1:
        ++tally_["action: late return with crashes"];
        for (Machine* each : site_.machines()) {
          if (each->daemon() == nullptr) each->CrashAtOperation(1 + random_.Below(80));
          each->Start();
        }
        return;
      case 2:
        ++tally_["action: partition"];
        return site_.switchboard().Partition({machine->number(), Any()->number()});
      case 3:
        ++tally_["action: one-way partition"];
        return site_.switchboard().Partition(
            {machine->number()},
            random_.Pick({Switchboard::Cut::kOutgoing, Switchboard::Cut::kIncoming}));
      case 4:
        ++tally_["action: reboot of about one period"];
        machine->Kill(random_.Chance(0.5));
        return machine->StartAfter(period_ + random_.Between(0, 4 * kSecond));
      default:
        return site_.switchboard().Partition({});
    }
  }

  // With the faults over, every machine must become one member again. A process that has exited is
  // started as a service manager would start it.
  void Settle() {
    site_.switchboard().Partition({});
    for (Machine* machine : site_.machines()) machine->CrashAtOperation(0);
    site_.RunFor(1);
    for (int second = 0, good = 0; good < 2; ++second) {
      if (second * kSecond > kSettlePatience) throw Violation("stuck: not all machines return");
      for (Machine* machine : site_.machines()) machine->Start();
      Run(kSecond);
      good = site_.Serving() == site_.machines() && IsWhole() ? good + 1 : 0;
    }
  }

  bool IsWhole() const {
    return std::ranges::all_of(site_.machines(), [this](const Machine* machine) {
      const MemberRecords members = ViewAt(machine)->Members();
      return members.size() == site_.machines().size() &&
             std::cmp_equal(server::VotersOf(members).size(), voters_);
    });
  }

  RandomStream& random_;
  Site& site_;
  Tally& tally_;
  const int voters_;
  Machine* never_leads_ = nullptr;
  const bool restarts_in_turn_ = random_.Chance(0.1);
  // After a power cut, a member stays silent for up to 10 s, until a keepalive fails.
  const Micros period_ = (restarts_in_turn_ ? 14 : random_.Between(4, 7)) * kSecond;
};

}  // namespace

HistoryResult RunSpareHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "spares");
  const int voters = random.Pick({3, 3, 3, 5});
  const std::vector<std::string> flags = {
      absl::StrCat("--snapshot-count=", random.Pick({20, 100000})), "--snapshot-catchup-entries=5",
      "--disk-reserve-bytes=0", "--heartbeat-interval=200"};
  Site site(seed, voters + random.Pick({1, 1, 2}), flags, prints_trace);
  return ResultOf(&site, [&](Tally* tally) { SpareHistory(&random, &site, voters, tally).Play(); });
}

}  // namespace stele::sim
