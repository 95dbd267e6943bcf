#include "tests/sim/recovery/power_cut_history.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/storage/member/boot_record.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

class PowerCutHistory {
 public:
  static HistoryResult Run(std::uint64_t seed, bool prints_trace, bool allows_early_records) {
    RandomStream random(seed, "power cuts");
    const int machines = random.Pick({3, 3, 3, 5});
    Site site(seed, machines, DrawMemberFlags(&random), prints_trace);
    return ResultOf(&site, [&](Tally* tally) {
      FoundTogether(&site);
      PowerCutHistory history(&random, &site, tally, allows_early_records);
      for (std::int64_t rounds = random.Between(1, 2); rounds > 0; --rounds) history.PlayRound();
    });
  }

 private:
  PowerCutHistory(RandomStream* random, Site* site, Tally* tally, bool allows_early_records)
      : random_(*random),
        site_(*site),
        tally_(*tally),
        allows_early_records_(allows_early_records) {}

  static server::ClusterMember& MemberOn(const Machine* machine) {
    if (!machine->is_ready()) throw Violation("intact: a member has stopped by itself");
    return machine->daemon()->member();
  }

  static bool IsInService(const Machine* machine) {
    return MemberOn(machine).replica().service().outage == server::Outage::kNone;
  }

  void PlayRound() {
    std::vector<Machine*> machines = site_.machines();
    std::swap(machines.front(), machines[random_.Below(machines.size())]);
    Machine* const slow = machines.front();
    site_.SetWriteInterval(random_.Pick({20, 100}) * kMillisecond);
    const stelepb::BootRecord& boot = MemberOn(slow).boot().record();
    const std::uint64_t recorded = boot.applied_index();
    if (MemberOn(slow).replica().facts().is_leader && random_.Chance(0.7)) {
      LeaveUncommittedEntries(slow);
      SlowDown(slow);
    } else {
      SlowDown(slow);
      Change(machines.back());
    }
    site_.RunUntil([&] { return !slow->is_ready() || boot.applied_index() != recorded; },
                   random_.Pick({1, 5}) * kSecond);
    site_.RunFor(random_.Between(0, random_.Pick({1, 300}) * kMillisecond));
    const storage::FlushFence& fence = *MemberOn(slow).storage().flush_fence();
    if (fence.applying() > fence.synced()) ++tally_["power cuts with applied, unsynced entries"];
    site_.SetWriteInterval(0);

    const bool strikes_all = random_.Chance(0.6);
    for (Machine* machine : machines) {
      if (machine == slow || strikes_all) CutPower(machine);
    }
    machines.resize(machines.size() / 2 + 1);
    RequireService(machines);
    RequireService(site_.machines());
  }

  void SlowDown(const Machine* machine) {
    if (!machine->is_ready()) return;
    machine->daemon()->host().set_wal_delay_max(random_.Pick({100, 500, 2000}) * kMillisecond);
  }

  // The others commit the leader's change without it, and replace the entries that follow.
  void LeaveUncommittedEntries(Machine* leader) {
    ++tally_["action: a leader is cut off during a change"];
    for (const Machine* machine : site_.machines()) {
      if (machine != leader && machine->is_ready()) {
        machine->daemon()->host().set_wal_delay_max(200 * kMillisecond);
      }
    }
    site_.SetWriteInterval(0);
    ChangeMembers(leader);
    site_.RunFor(random_.Between(1, 30 * kMillisecond));
    site_.switchboard().Partition({leader->number()});
    leader->daemon()->Post([member = &MemberOn(leader), now = site_.now()] {
      for (int i = 0; i < 40; ++i) {
        stelepb::Command put;
        put.mutable_put()->set_key(absl::StrCat("cut-off/", now, "/", i));
        member->replica().proposals().Propose(&put, [](const auto& /*result*/) {});
      }
    });
    site_.SetWriteInterval(200 * kMillisecond);
    site_.RunFor(random_.Between(2 * kSecond, 4 * kSecond));
    if (random_.Chance(0.3)) {
      site_.RunFor(6 * kSecond);
      if (IsInService(leader)) throw Violation("service: a member that is cut off is in service");
    }
    site_.switchboard().Partition({});
  }

  void Change(Machine* at) {
    const std::uint64_t kind = random_.Below(3);
    if (kind == 0) return ChangeMembers(at);
    if (kind == 1) {
      ++tally_["action: a setting changes"];
      return site_.Propose(at, SettingCommand("note", absl::StrCat(site_.now()))).IgnoreError();
    }
    ++tally_["action: a member restarts"];
    site_.Stop(at);
    at->Start();
  }

  // Adds a learner that never starts, or removes it again. It does not wait for the result.
  void ChangeMembers(const Machine* at) {
    ++tally_["action: the members change"];
    server::ClusterMember* const member = &MemberOn(at);
    stelepb::Command change;
    stelepb::MemberRecord* const learner = change.mutable_member_add()->mutable_member();
    learner->set_id(random_.Next());
    learner->add_peer_urls("http://192.0.2.99:2380");
    learner->set_is_learner(true);
    for (const stelepb::MemberRecord& each : member->replica().View()->Members()) {
      if (each.is_learner()) change.mutable_member_remove()->set_member_id(each.id());
    }
    at->daemon()->Post(
        [member, change] { member->peers().membership().Change(change, [](const auto&) {}); });
  }

  void CutPower(Machine* machine) {
    machine->Kill(/*cut_power=*/true);
    const std::unique_ptr<SimFileSystem> disk = machine->CopyDisk();
    const std::string dir = machine->flags().data_dir + "/member";
    const auto boot = server::ReadBootRecord(disk.get(), dir);
    const auto log = storage::LogStore::Open(disk.get(), dir + "/wal", {});
    if (!boot.ok() || !log.ok()) throw Violation("intact: a power cut has damaged a file");
    stelepb::BootRecord record = boot->value_or(stelepb::BootRecord());
    const stelepb::History& noted = record.history();
    raft::Term term;
    const raft::LogReadStatus read = (*log)->TermAt({noted.index()}, &term);
    const bool has_entry = read == raft::LogReadStatus::kOk;
    if (read == raft::LogReadStatus::kCompacted || (has_entry && term.value == noted.term())) {
      return;
    }
    ++tally_[has_entry ? "boot records that name a replaced entry" : "boot records beyond the WAL"];
    if (allows_early_records_ && !has_entry && random_.Chance(0.3)) {
      ++tally_["quarantines that release 0.4.0 has begun"];
      record.mutable_repair()->set_successor_id(random_.Next());
      record.mutable_repair()->set_cause(
          absl::StrCat("wal: has no entry 3, but had up to ", noted.index()));
      STELE_CHECK(server::WriteBootRecord(machine->disk()->files(), dir, record).ok());
    }
    if (allows_early_records_) return;
    throw Violation(absl::StrCat("ahead: the boot record of ", machine->flags().name,
                                 " names entry ", noted.index(), ", which its WAL lacks"));
  }

  void RequireService(const std::vector<Machine*>& machines) {
    for (Machine* machine : machines) machine->Start();
    const auto all_serve = [&] {
      const std::vector<Machine*> serving = site_.Serving();
      return std::ranges::all_of(machines, [&](const Machine* each) {
        return std::ranges::count(serving, each) > 0 && IsInService(each);
      });
    };
    for (const Micros end = site_.now() + 40 * kSecond; !all_serve();) {
      if (site_.now() > end) throw Violation("intact: a majority with intact disks does not serve");
      site_.RunFor(500 * kMillisecond);
    }
    site_.RunFor(kSecond);
    site_.Check();
    for (Machine* machine : machines) {
      const std::string& name = machine->flags().name;
      Ledger& ledger = site_.ledger();
      ledger.CheckComplete(name, ledger.CheckState(name, *MemberOn(machine).replica().View()));
    }
  }

  RandomStream& random_;
  Site& site_;
  Tally& tally_;
  const bool allows_early_records_;
};

}  // namespace

HistoryResult RunPowerCutHistory(std::uint64_t seed, bool prints_trace) {
  return PowerCutHistory::Run(seed, prints_trace, /*allows_early_records=*/false);
}

HistoryResult RunEarlyBootRecordHistory(std::uint64_t seed, bool prints_trace) {
  return PowerCutHistory::Run(seed, prints_trace, /*allows_early_records=*/true);
}

}  // namespace stele::sim
