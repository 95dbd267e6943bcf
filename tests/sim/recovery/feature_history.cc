#include "tests/sim/recovery/feature_history.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "src/base/finalization.h"
#include "src/base/quota_names.h"
#include "src/features/backup/archive/restore.h"
#include "src/features/backup/archive/time_search.h"
#include "src/features/backup/backup_settings.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/rotation_model.h"
#include "tests/sim/recovery/sim_bucket.h"

namespace stele::sim {
namespace {

constexpr std::int64_t kKeepMs = 12'000;
constexpr std::int64_t kQuotaKeys = 3;
constexpr auto kPreviousRule = storage::ApplyRule::kSettings;

class FeatureHistory {
 public:
  FeatureHistory(std::uint64_t seed, RandomStream* random, Site* site, Tally* tally)
      : random_(*random),
        site_(*site),
        tally_(*tally),
        bucket_(&site->queue(), seed),
        rotation_(site) {}
  // The processes use the bucket and the model.
  ~FeatureHistory() {
    for (Machine* machine : site_.machines()) machine->Kill(/*cut_power=*/false);
  }
  FeatureHistory(const FeatureHistory&) = delete;
  FeatureHistory& operator=(const FeatureHistory&) = delete;

  void Play() {
    SetUp();
    site_.SetWriteInterval(300 * kMillisecond);
    for (int round = 0; round < 12; ++round) {
      Disturb();
      site_.RunFor(random_.Between(0, 5 * kSecond));
      if (Machine* const current = Current()) Check(current);
      if (Machine* const current = Current()) Operate(current);
    }
    Heal();
    Await("the members do not serve", [this] { return site_.Serving() == site_.machines(); });
    site_.SetWriteInterval(0);
    Machine* const first = site_.machines().front();
    Await("a rotation does not end", [this] { return rotation_.IsStable(); });
    AwaitArchived(first);
    site_.Check();
    site_.ledger().CheckComplete(
        "the archive", Restore(ProgressAt(first).archive_id(), ViewOf(first)->current_revision()));
    if (random_.Chance(0.5)) RestoreATimeAfterAJump();
    if (random_.Chance(0.5)) RunAClone();
    tally_["objects expired"] = bucket_.removals();
    tally_["rotations finished"] = rotation_.finished();
    tally_["writes refused by the quota"] = refused_.size();
  }

 private:
  static server::Reader::View ViewOf(const Machine* machine) {
    return machine->daemon()->member().replica().View();
  }
  static stelepb::BackupProgress ProgressAt(const Machine* machine) {
    return server::BackupSettings::Of(*ViewOf(machine)).progress;
  }
  Machine* Any() { return site_.machines()[random_.Below(site_.machines().size())]; }

  void Await(const char* otherwise, const std::function<bool()>& done) {
    if (!site_.RunUntil(done, 90 * kSecond)) throw Violation(absl::StrCat("stuck: ", otherwise));
  }

  void AwaitArchived(const Machine* machine) {
    Await("the archive does not catch up", [machine] {
      return machine->is_ready() &&
             ProgressAt(machine).newest_revision() == ViewOf(machine)->current_revision();
    });
  }

  // Returns the revision afterwards.
  std::int64_t WriteFor(Micros time) {
    site_.SetWriteInterval(300 * kMillisecond);
    site_.RunFor(time);
    site_.SetWriteInterval(0);
    site_.RunFor(kSecond);
    return ViewOf(Any())->current_revision();
  }

  // The restore may refuse a time, and must never give the state of another.
  void RestoreATimeAfterAJump() {
    Any()->daemon()->host().set_clock_offset(random_.Between(60, 7200) * kSecond);
    WriteFor(2 * kSecond);
    for (Machine* machine : site_.machines()) machine->daemon()->host().set_clock_offset(0);
    const std::int64_t revision = WriteFor(2 * kSecond);
    const archive::Point point{archive::Point::Kind::kTime, site_.now() / kMillisecond - 1};
    WriteFor(2 * kSecond);
    AwaitArchived(Any());
    const archive::ChosenArchive chosen = Choose(ProgressAt(Any()).archive_id());
    const auto index = archive::IndexAt(chosen.archive, chosen.catalog, point.value);
    ++tally_[index.ok() ? "times restored after a clock jump" : "times refused after a clock jump"];
    if (index.ok()) Restore(chosen.archive.id(), revision, point);
  }

  // Restarts the leader, and returns while the next one claims the archive.
  void BeginAClaim() {
    Machine* const leader = Current();
    if (leader == nullptr) return;
    site_.RunFor(2 * kSecond);  // so that no upload of the next leader sets a clone apart
    site_.Stop(leader);
    leader->Start();
    const auto claims = [](const Machine* each) {
      return each->is_ready() && !ProgressAt(each).writer().next_token().empty();
    };
    if (site_.RunUntil([&] { return std::ranges::any_of(site_.machines(), claims); },
                       5 * kSecond)) {
      ++tally_["clones during a claim"];
    }
  }

  // Exact copies of all machines, or of one that is forced, on a network of their own.
  void RunAClone() {
    const std::string own = ProgressAt(Any()).archive_id();
    const bool is_forced = random_.Chance(0.3);
    if (random_.Chance(0.3)) BeginAClaim();
    for (Machine* machine : is_forced ? std::vector{Any()} : site_.machines()) {
      const auto trace = [this](std::string_view, std::string_view line) {
        site_.Trace("clone", line);
      };
      Machine& clone = *clones_.emplace_back(
          std::make_unique<Machine>(machine->number(), machine->flags(),
                                    Machine::Dependencies{&site_.queue(), &clone_network_,
                                                          &site_.images(), random_.Next(), trace}));
      clone.ReplaceDisk(*machine->CopyDisk());
      clone.flags().force_new_cluster = is_forced;
      clone.program().open_archive = [this](server::Host* host) {
        return bucket_.Open(host, &changed_by_clones_);
      };
    }
    Await("the members do not serve", [this] { return site_.Serving() == site_.machines(); });
    if (random_.Chance(0.5)) WriteFor(2 * kSecond);
    if (random_.Chance(0.3)) BeginAClaim();
    for (const auto& clone : clones_) clone->Start();
    stelepb::Command put;
    put.mutable_put()->set_key("experiment");
    Machine* const clone = clones_.front().get();
    Await("a clone takes no write", [&] { return site_.Propose(clone, put).ok(); });
    Await("the members do not serve", [this] { return site_.Serving() == site_.machines(); });
    if (random_.Chance(0.5)) WriteFor(2 * kSecond);
    if (is_forced) {
      site_.RunFor(10 * kSecond);
      if (!changed_by_clones_.empty()) {
        throw Violation("clone: it changed " + *changed_by_clones_.begin());
      }
    } else {
      AwaitBothStopped(clone);
      TakeOver(own);
    }
    AwaitArchived(Any());
    const std::string chosen = Choose("").archive.id();
    if (chosen != ProgressAt(Any()).archive_id()) {
      throw Violation("clone: a restore takes its archive");
    }
    site_.ledger().CheckComplete("the archive", Restore(chosen, ViewOf(Any())->current_revision()));
    ++tally_["action: run a clone"];
  }

  // Neither can tell that it is the copy. What the original has recorded stays its own.
  void AwaitBothStopped(const Machine* clone) {
    const auto has_stopped = [](const Machine* each) {
      return each->is_ready() && ProgressAt(each).stop() != stelepb::BackupProgress::NONE;
    };
    Await("a clone and its original go on uploading",
          [&] { return has_stopped(clone) && std::ranges::all_of(site_.machines(), has_stopped); });
    site_.RunFor(kSecond);
    if (archive::Inventory::Read(bucket_.Open()).value().Choose("").ok()) {
      throw Violation("clone: a restore chooses between it and the original");
    }
    const stelepb::BackupProgress progress = ProgressAt(Any());
    Restore(progress.archive_id(), progress.newest_revision());
    ++tally_["writers stopped by a clone"];
  }

  void TakeOver(const std::string& former) {
    stelepb::BackupConfig config = server::BackupSettings::Of(*ViewOf(Any())).config.value();
    config.set_takes_over_from(former);
    const auto command = SettingCommand(archive::kConfigSetting, config.SerializeAsString());
    Await("no setting", [&] { return site_.Propose(Any(), command).ok(); });
    Await("no take-over", [&] {
      return std::ranges::all_of(site_.machines(), [&](const Machine* each) {
        return ProgressAt(each).archive_id() != former && ProgressAt(each).oldest_revision() > 0;
      });
    });
  }

  archive::ChosenArchive Choose(const std::string& archive_id) {
    const auto chosen = archive::Inventory::Read(bucket_.Open()).value().Choose(archive_id);
    if (!chosen.ok()) throw Violation(absl::StrCat("unrestorable: ", chosen.status().message()));
    return *chosen;
  }

  // The leader, if it has just committed an entry.
  Machine* Current() {
    for (Machine* machine : site_.machines()) {
      if (!machine->is_ready() || !machine->daemon()->member().replica().facts().is_leader) {
        continue;
      }
      if (site_.Propose(machine, SettingCommand("probe", "")).ok() && machine->is_ready()) {
        return machine;
      }
    }
    return nullptr;
  }

  void SetUp() {
    for (Machine* machine : site_.machines()) {
      machine->flags().initial_cluster = InitialClusterOf(site_.machines());
      machine->program().apply_rule = kPreviousRule;
      machine->program().open_archive = [this](server::Host* host) { return bucket_.Open(host); };
      machine->Start();
    }
    Await("no cluster", [this] { return site_.Serving() == site_.machines(); });
    stelepb::BackupConfig config;
    config.set_url("s3://simulated");
    config.set_interval_ms(1000);
    config.set_keep_ms(kKeepMs);
    stelepb::QuotaLimits limits;
    limits.set_keys(kQuotaKeys);
    for (const stelepb::Command& command :
         {SettingCommand(archive::kConfigSetting, config.SerializeAsString()),
          SettingCommand(QuotaSetting({false, "q"}), limits.SerializeAsString())}) {
      Await("no setting", [&] { return site_.Propose(Any(), command).ok(); });
    }
  }

  void Heal() {
    bucket_.set_failure_rate(0);
    site_.switchboard().Partition({});
    for (Machine* machine : site_.machines()) machine->CrashAtOperation(0);
    site_.RunFor(1);
    for (Machine* machine : site_.machines()) machine->Start();
  }

  void Disturb() {
    Machine* const leader = random_.Chance(0.5) ? Current() : nullptr;
    Machine* const machine = leader != nullptr ? leader : Any();
    switch (random_.Below(7)) {
      case 0:
        machine->Kill(random_.Chance(0.5));
        return machine->StartAfter(random_.Between(0, 15 * kSecond));
      case 1:
        return machine->CrashAtOperation(1 + random_.Below(80));
      case 2:
        return site_.switchboard().Partition({machine->number()});
      case 3:
        return bucket_.set_failure_rate(random_.Pick({0.05, 0.3, 1.0}));
      case 4:
        if (!clocks_jump_ || machine->daemon() == nullptr) return;
        return machine->daemon()->host().set_clock_offset(random_.Between(0, 7200) * kSecond);
      default:
        return Heal();
    }
  }

  void Operate(Machine* current) {
    if (random_.Chance(0.3)) return rotation_.Request(current).IgnoreError();
    if (random_.Chance(0.3)) return Finalize(current);
    if (random_.Chance(0.4)) return ChangeRelease();
    for (int i = 0; i < 2; ++i) {
      stelepb::Command put;
      put.mutable_put()->set_key(absl::StrCat("q", ++limited_puts_));
      if (absl::IsResourceExhausted(site_.Propose(Any(), put))) refused_.insert(put.put().key());
    }
  }

  void ChangeRelease() {
    const bool goes_back = !may_be_finalized_ && random_.Chance(0.3);
    const auto rule = goes_back ? kPreviousRule : storage::kNewestApplyRule;
    for (Machine* machine : site_.machines()) {
      if (machine->program().apply_rule == rule || random_.Chance(0.2)) continue;
      ++tally_[goes_back ? "action: a member goes back" : "action: upgrade a member"];
      site_.Stop(machine);
      machine->program().apply_rule = rule;
      machine->Start();
      site_.RunUntil([machine] { return machine->is_ready(); }, 5 * kSecond);
    }
  }

  // The command asks a member of the new release, and refuses while one is down.
  void Finalize(Machine* at) {
    const auto is_new = [](Machine* each) { return each->program().apply_rule > kPreviousRule; };
    if (!is_new(at) || !std::ranges::all_of(site_.machines(), &Machine::is_ready)) return;
    may_be_finalized_ = std::ranges::all_of(site_.machines(), is_new);
    const bool is_done = site_.Propose(at, SettingCommand(kFinalizeSetting, "")).ok();
    is_finalized_ |= is_done;
    ++tally_[is_done ? "action: finalize" : "action: finalize too early"];
  }

  void Check(Machine* current) {
    const server::Reader::View view = ViewOf(current);
    if (storage::IsFinalizedFor(storage::kNewestApplyRule, *view) ? !may_be_finalized_
                                                                  : is_finalized_) {
      throw Violation("format: the store's does not follow the finalization");
    }
    std::int64_t limited = 0;
    for (const std::string& key : site_.ledger().CheckState(current->flags().name, *view)) {
      limited += key.starts_with('q') ? 1 : 0;
      if (refused_.contains(key) || limited > kQuotaKeys) {
        throw Violation("quota: " + key + " exists");
      }
    }
    const stelepb::BackupProgress progress = ProgressAt(current);
    if (progress.stop() != stelepb::BackupProgress::NONE) {
      throw Violation("archive: the cluster has taken one of its leaders for a copy");
    }
    if (progress.newest_revision() == 0) return;
    if (progress.gaps() == 0 && !progress.proof().losses().empty()) {
      throw Violation("archive: it reports a loss, and has no gap");
    }
    std::set revisions = {progress.oldest_revision(), progress.newest_revision()};
    if (progress.gaps() == 0) {
      revisions.insert(random_.Between(*revisions.begin(), *revisions.rbegin()));
    }
    // What was reported earlier stays for as long as the archive keeps it.
    if (!clocks_jump_) reported_[progress.newest_time_ms()] = progress.newest_revision();
    const auto kept = reported_.lower_bound(site_.now() / kMillisecond - kKeepMs);
    if (kept != reported_.end()) revisions.insert(kept->second);
    for (const std::int64_t revision : revisions) Restore(progress.archive_id(), revision);
  }

  // Replay compares the digests on its way. Returns the keys.
  std::vector<std::string> Restore(const std::string& archive_id, std::int64_t revision,
                                   std::optional<archive::Point> point = std::nullopt) {
    const auto require = [revision](const absl::Status& status) {
      if (status.ok()) return;
      throw Violation(absl::StrCat("unrestorable: revision ", revision, ": ", status.message()));
    };
    ++tally_["restores"];
    archive::ArchiveChain line(Choose(archive_id), {});
    const auto plan =
        line.Plan(point.value_or(archive::Point{archive::Point::Kind::kRevision, revision}),
                  archive::ArchiveChain::Purpose::kRestore);
    require(plan.status());
    SimFileSystem files(0);
    ImageDisk disk(&files, &site_.images());
    const auto replay =
        archive::Replay::Open(plan->from->archive, plan->starts, &disk, "/restored", {});
    require(replay.status());
    require((*replay)->AdvanceTo(plan->point, plan->from->catalog));
    if ((*replay)->position().revision != revision) require(absl::UnknownError("another revision"));
    return site_.ledger().CheckState("the archive", *(*replay)->View());
  }

  RandomStream& random_;
  Site& site_;
  Tally& tally_;
  SimBucket bucket_;
  RotationModel rotation_;
  const bool clocks_jump_ = random_.Chance(0.3);
  bool may_be_finalized_ = false;
  bool is_finalized_ = false;
  int limited_puts_ = 0;
  std::set<std::string> refused_;
  std::map<std::int64_t, std::int64_t> reported_;  // revisions by their time
  Switchboard clone_network_{1};
  std::set<std::string> changed_by_clones_;
  std::vector<std::unique_ptr<Machine>> clones_;
};

}  // namespace

HistoryResult RunFeatureHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "features");
  const std::vector<std::string> flags = {
      absl::StrCat("--snapshot-count=", random.Pick({20, 100000})), "--snapshot-catchup-entries=5",
      "--disk-reserve-bytes=0", "--heartbeat-interval=200"};
  Site site(seed, random.Pick({1, 3, 3, 3}), flags, prints_trace);
  return ResultOf(&site, [&](Tally* tally) { FeatureHistory(seed, &random, &site, tally).Play(); });
}

}  // namespace stele::sim
