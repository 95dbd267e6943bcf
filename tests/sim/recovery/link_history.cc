#include "tests/sim/recovery/link_history.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

class LinkHistory {
 public:
  LinkHistory(RandomStream* random, Site* site, Tally* tally)
      : random_(*random), site_(*site), tally_(*tally) {}

  void Play() {
    site_.RunFor(7 * kSecond);  // the links count as steady
    ttl_ = random_.Between(10, 25) * kSecond;
    stelepb::Command grant;
    grant.mutable_lease_grant()->set_id(1);
    grant.mutable_lease_grant()->set_ttl_seconds(ttl_ / kSecond);
    lease_end_ = latest_end_ = site_.now() + ttl_;
    Commit(grant);
    const std::uint64_t kind = random_.Below(3);
    if (kind == 0) RestartAll();
    if (kind == 1) DropLargePackets();
    if (kind == 2) CatchUpSlowly();
    while (site_.now() < latest_end_ + kLateMax) Write();
    Write();
    AwaitAll(30 * kSecond);
    site_.Check();
  }

 private:
  // A transfer leaves a lease at least an election timeout, and several can follow each other.
  static constexpr Micros kLateMax = 5 * kSecond;
  static constexpr std::int64_t kValueBytes = 3000;

  Machine* Leader() {
    const auto leads = [](const Machine* each) {
      return each->is_ready() && each->daemon()->member().replica().facts().is_leader;
    };
    const std::vector<Machine*>& all = site_.machines();
    if (!site_.RunUntil([&] { return std::ranges::any_of(all, leads); }, 5 * kSecond)) {
      throw Violation("stuck: the sound majority has no leader");
    }
    return *std::ranges::find_if(all, leads);
  }
  Machine* Follower() {
    return site_.machines()[static_cast<std::size_t>(Leader()->number()) % site_.machines().size()];
  }

  void Commit(const stelepb::Command& command) {
    const absl::Status status = site_.Propose(Leader(), command);
    if (!status.ok()) {
      throw Violation("stuck: a write at the leader ends with " + status.ToString());
    }
  }

  void Write(Micros pause = 500 * kMillisecond) {
    stelepb::Command put;
    put.mutable_put()->set_key(absl::StrCat("large/", site_.now()));
    put.mutable_put()->set_value(std::string(kValueBytes, 'v'));
    Commit(put);
    const bool lives = Leader()->daemon()->member().replica().View()->Lease(1).has_value();
    if (lives ? site_.now() >= latest_end_ + kLateMax : site_.now() < lease_end_) {
      throw Violation(lives ? "held: the dead lease has not ended" : "lease: it has ended early");
    }
    site_.RunFor(pause);
  }

  void AwaitAll(Micros patience) {
    for (const Micros end = site_.now() + patience;
         site_.Serving().size() < site_.machines().size(); Write()) {
      if (site_.now() > end) throw Violation("behind: a member does not catch up");
    }
  }

  void RestartAll() {
    ++tally_["action: a rolling restart"];
    for (Machine* machine : site_.machines()) {
      for (auto writes = random_.Between(3, 10); writes > 0; --writes) Write();
      const bool leads = machine == Leader();
      site_.Stop(machine);
      // Its successor restarts the TTL, as etcd's does.
      if (leads) latest_end_ = site_.now() + ttl_;
      machine->Start();
      AwaitAll(30 * kSecond);
    }
  }

  void DropLargePackets() {
    ++tally_["action: a follower's links drop large packets"];
    LinkShape& links = site_.switchboard().LinksTo(Follower()->number());
    links.packet_bytes_max = 1400;
    int leader = Leader()->number();
    std::set<int> leaders = {leader};
    for (const Micros end = site_.now() + 40 * kSecond; site_.now() < end; Write()) {
      const int former = std::exchange(leader, Leader()->number());
      if (leader == former) continue;
      ++tally_["moves for such a follower"];
      if (!leaders.insert(leader).second) throw Violation("moved: leadership goes back and forth");
    }
    links = {};
  }

  void CatchUpSlowly() {
    ++tally_["action: a follower catches up on narrow links"];
    Machine* const follower = Follower();
    const Machine* const leader = Leader();
    site_.Stop(follower);
    for (auto writes = random_.Between(20, 100); writes > 0; --writes) Write(0);
    site_.switchboard().LinksTo(follower->number()).bytes_per_second =
        random_.Between(5, 20) * kValueBytes;
    follower->Start();
    AwaitAll(90 * kSecond);
    if (Leader() != leader) {
      throw Violation("moved: leadership has moved for a member that is behind");
    }
  }

  RandomStream& random_;
  Site& site_;
  Tally& tally_;
  Micros ttl_ = 0;
  Micros lease_end_ = 0;
  Micros latest_end_ = 0;
};

}  // namespace

HistoryResult RunLinkHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "links");
  const int machines = random.Pick({3, 3, 3, 5});
  Site site(seed, machines, DrawMemberFlags(&random), prints_trace);
  site.switchboard().set_latency_max(kMillisecond);  // so that no voter is much better placed
  return ResultOf(&site, [&](Tally* tally) {
    FoundTogether(&site);
    LinkHistory(&random, &site, tally).Play();
  });
}

}  // namespace stele::sim
