#include "tests/sim/recovery/pod_history.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

class PodHistory {
 public:
  using Pods = std::vector<Machine*>;

  // The second half of the machines is for copies.
  PodHistory(RandomStream* random, Site* site, Tally* tally)
      : random_(*random), site_(*site), tally_(*tally) {
    const auto middle = site->machines().begin() + std::ssize(site->machines()) / 2;
    pods_ = {site->machines().begin(), middle};
    copies_ = {middle, site->machines().end()};
  }

  void Play() {
    site_.NoteDamage();
    Name(pods_);
    Settle();
    for (auto left = random_.Between(1, 3); left > 0; --left) {
      (this->*random_.Pick({&PodHistory::LoseVolumes, &PodHistory::CopyVolumes, &PodHistory::Rename,
                            &PodHistory::Replace}))();
      Settle();
    }
  }

 private:
  static const server::Replica& ReplicaOf(const Machine* pod) {
    return pod->daemon()->member().replica();
  }
  static bool Says(const Machine* pod, const std::string& text) {
    return std::ranges::any_of(pod->log(),
                               [&](const auto& line) { return absl::StrContains(line, text); });
  }
  static bool HasSetting(const Machine* pod, const std::string& name) {
    return pod->is_ready() && !ReplicaOf(pod).View()->Settings(name).empty();
  }
  static void Wipe(Machine* pod) {
    pod->Kill(/*cut_power=*/false);
    pod->ReplaceDisk(SimFileSystem(0));
  }
  Machine* AnyPod() { return pods_[random_.Below(pods_.size())]; }

  void Note(const std::string& what) {
    ++tally_[what];
    site_.Trace("operator", what);
  }

  // Puts the pods into a new namespace.
  void Name(const Pods& pods) {
    ++namespaces_;
    for (std::size_t ordinal = 0; ordinal < pods.size(); ++ordinal) {
      MemberFlags& flags = pods[ordinal]->flags();
      flags.name = absl::StrCat("store-", ordinal);
      flags.peer_url = absl::StrCat("http://", flags.name, ".n", namespaces_, ".test:2380");
      flags.replicas = pods.size();
    }
  }

  // A pod that was forced before ignores the flag until then.
  void RestartWithoutFlag(Machine* pod) {
    pod->Kill(/*cut_power=*/false);
    pod->Start();
    site_.RunFor(kSecond);
  }

  void KillAll() {
    for (Machine* pod : pods_) pod->Kill(random_.Chance(0.2));
  }

  // The kubelet runs these pods for a while.
  void Run(const Pods& running, std::int64_t seconds) {
    for (std::int64_t turn = 0; turn < 2 * seconds; ++turn) {
      for (Machine* pod : running) {
        if (random_.Chance(0.6)) pod->Start();
      }
      site_.RunFor(kSecond / 2);
      for (Machine* pod : pods_) {
        if (HasSetting(pod, "test/copy")) throw Violation("mixed: a copy wrote to its original");
        if (writes_ > 0 && pod->is_ready() && !HasSetting(pod, absl::StrCat("test/", writes_))) {
          throw Violation("founded: " + pod->flags().name + " serves without the data");
        }
      }
    }
  }

  Pods SomeOf(Pods pods) {
    std::erase_if(pods, [this](const Machine*) { return random_.Chance(0.4); });
    return pods;
  }

  void LoseVolumes() {
    Note("volumes are lost");
    const Machine* const kept = AnyPod();
    if (random_.Chance(0.7)) KillAll();
    for (Machine* pod : SomeOf(pods_)) {
      if (pod != kept) Wipe(pod);
    }
    Run(SomeOf(pods_), random_.Between(1, 5));
  }

  void Rename() {
    Note("the volumes move to another namespace");
    KillAll();
    Name(pods_);
    if (random_.Chance(0.3)) Wipe(AnyPod());
  }

  void CopyVolumes() {
    Note("copies run in another namespace");
    Name(copies_);
    for (std::size_t i = 0; i < pods_.size(); ++i) {
      copies_[i]->ReplaceDisk(*pods_[i]->CopyDisk());
      copies_[i]->flags().data_dir = pods_[i]->flags().data_dir;
    }
    AnyPod()->Kill(/*cut_power=*/false);
    Run(SomeOf(copies_), 3);
    for (int second = 0; !site_.Propose(copies_[0], SettingCommand("test/copy", "x")).ok();
         ++second) {
      if (second > kPatienceSeconds) throw Violation("stuck: the copies do not serve");
      Run(copies_, 1);
    }
    for (Machine* copy : copies_) copy->Kill(/*cut_power=*/false);
  }

  // One pod becomes a new cluster, and the others keep their volumes.
  void Replace() {
    const bool restores = random_.Chance(0.5);
    Note(restores ? "a restore beside old volumes" : "a forced pod beside old volumes");
    Machine* const pod = restores ? pods_[0] : AnyPod();
    if (restores) {
      site_.SaveBackup(pod);
    } else {
      RestartWithoutFlag(pod);
    }
    KillAll();
    if (restores) site_.RestoreBackup(pod, InitialClusterOf({pod}));
    pod->flags().force_new_cluster = !restores;
    pod->Start();
    pod->flags().force_new_cluster = false;
    if (!site_.RunUntil([pod] { return pod->is_ready(); }, kPatienceSeconds * kSecond)) {
      throw Violation("stuck: the new cluster does not serve");
    }
    const std::uint64_t successor = ReplicaOf(pod).cluster_id();
    Pods others = pods_;
    std::erase(others, pod);
    if (random_.Chance(0.3)) site_.switchboard().Partition({pod->number()});
    if (random_.Chance(0.3)) pod->Kill(/*cut_power=*/false);
    Run(others, random_.Between(1, 6));
    site_.switchboard().Partition({});
    pod->Start();
    Run(pods_, 10);
    CheckOnlyOneServes(successor);
    pod->Kill(/*cut_power=*/false);
    Run(others, 4);
    CheckOnlyOneServes(successor);
  }

  void CheckOnlyOneServes(std::uint64_t cluster_id) const {
    for (Machine* pod : pods_) {
      if (!pod->is_ready() || ReplicaOf(pod).cluster_id() == cluster_id) continue;
      throw Violation("split: " + pod->flags().name + " serves the replaced cluster");
    }
  }

  // The operator does only what a pod has printed.
  void FollowAdvice() {
    const bool is_down = site_.Serving().empty();
    for (std::size_t ordinal = 0; ordinal < pods_.size(); ++ordinal) {
      Machine* const pod = pods_[ordinal];
      if (!is_down && pod->daemon() == nullptr &&
          Says(pod, "kubectl delete pvc/data-" + pod->flags().name)) {
        Note("advice followed: delete the claim");
        Wipe(pod);
      } else if (is_down && pod->daemon() != nullptr && Says(pod, "there is still no leader") &&
                 Says(pod, absl::StrCat("forceNewClusterOnPod=", ordinal))) {
        Note("advice followed: force");
        if (Says(pod, "only after a start without it")) RestartWithoutFlag(pod);
        KillAll();
        pod->flags().force_new_cluster = true;
        pod->Start();
        pod->flags().force_new_cluster = false;
        return;
      }
    }
  }

  bool IsWhole() const {
    std::multiset<std::string> wanted;
    for (Machine* pod : pods_) wanted.insert(pod->flags().peer_url);
    return std::ranges::all_of(pods_, [&](const Machine* pod) {
      if (!pod->is_ready()) return false;
      std::multiset<std::string> listed;
      for (const auto& member : ReplicaOf(pod).View()->Members()) {
        listed.insert(member.peer_urls(0));
      }
      return listed == wanted;
    });
  }

  // Ends with a write that every pod has, and that no later state may lack.
  void Settle() {
    const std::string name = absl::StrCat("test/", writes_ + 1);
    const auto has_it = [&](const Machine* pod) { return HasSetting(pod, name); };
    for (int second = 0; !std::ranges::all_of(pods_, has_it); ++second) {
      if (second > kPatienceSeconds) throw Violation("stuck: the advice does not bring all back");
      if (IsWhole()) site_.Propose(AnyPod(), SettingCommand(name, "x")).IgnoreError();
      Run(pods_, 1);
      FollowAdvice();
    }
    ++writes_;
  }

  static constexpr int kPatienceSeconds = 120;

  RandomStream& random_;
  Site& site_;
  Tally& tally_;
  Pods pods_;
  Pods copies_;
  int namespaces_ = 0;
  int writes_ = 0;
};

}  // namespace

HistoryResult RunPodHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "pods");
  Site site(seed, 2 * random.Pick({2, 3, 3, 3, 5}),
            {"--disk-reserve-bytes=0", "--heartbeat-interval=200"}, prints_trace);
  return ResultOf(&site, [&](Tally* tally) { PodHistory(&random, &site, tally).Play(); });
}

}  // namespace stele::sim
