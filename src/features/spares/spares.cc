#include "src/features/spares/spares.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "src/server/api/member_rules.h"
#include "src/server/replication/leader_choice.h"

namespace stele::server {
namespace {

using stelepb::SpareReport;

constexpr absl::Duration kHealthyTime = absl::Seconds(10);

struct Candidate {
  std::uint64_t id = 0;
  absl::Duration wait;  // until it has been healthy for long enough
};

absl::Duration PeriodOf(const SpareFacts& facts) {
  return absl::Milliseconds(facts.settings.policy.replace_after_ms());
}

std::vector<Candidate> HealthySpares(const SpareFacts& facts) {
  const absl::Duration period = PeriodOf(facts);
  const absl::Duration needed =
      period > absl::ZeroDuration() ? std::min(period, kHealthyTime) : kHealthyTime;
  std::vector<Candidate> spares;
  for (const stelepb::MemberRecord& member : facts.members) {
    const auto contact = facts.contacts.find(member.id());
    if (CountsAsVoter(member) || member.name().empty() || contact == facts.contacts.end()) continue;
    if (const std::optional<absl::Duration> since = contact->second.healthy_since) {
      spares.push_back({member.id(), std::max(absl::ZeroDuration(), *since + needed - facts.now)});
    }
  }
  return spares;
}

// Prefers one that is ready, then the zone of `replaced`, then the zone with the fewest voters.
// Removes it from `spares`, which must not be empty.
Candidate TakeBest(const SpareFacts& facts, std::uint64_t replaced,
                   std::vector<Candidate>* spares) {
  const auto zone_of = [&facts](std::uint64_t id) { return facts.settings.PlacementOf(id).zone(); };
  const auto rank = [&](const Candidate& spare) {
    const auto neighbours = std::ranges::count_if(facts.members, [&](const auto& member) {
      return CountsAsVoter(member) && zone_of(member.id()) == zone_of(spare.id);
    });
    return std::tuple(spare.wait > absl::ZeroDuration(),
                      replaced != 0 && zone_of(spare.id) != zone_of(replaced), neighbours,
                      facts.settings.PlacementOf(spare.id).never_leads(), spare.id);
  };
  const auto best = std::ranges::min_element(*spares, {}, rank);
  const Candidate taken = *best;
  spares->erase(best);
  return taken;
}

// Longest first.
std::vector<std::pair<absl::Duration, const stelepb::MemberRecord*>> SilentVoters(
    const SpareFacts& facts) {
  std::vector<std::pair<absl::Duration, const stelepb::MemberRecord*>> silent;
  for (const stelepb::MemberRecord& member : facts.members) {
    const auto contact = facts.contacts.find(member.id());
    if (CountsAsVoter(member) && contact != facts.contacts.end() &&
        contact->second.heard_at < facts.now) {
      silent.emplace_back(facts.now - contact->second.heard_at, &member);
    }
  }
  std::ranges::stable_sort(silent, [](const auto& a, const auto& b) { return a.first > b.first; });
  return silent;
}

SpareReport::Obstacle ObstacleOf(const SpareFacts& facts, const stelepb::MemberRecord& voter,
                                 bool has_spare) {
  if (PeriodOf(facts) <= absl::ZeroDuration()) return SpareReport::REPLACEMENT_OFF;
  if (facts.settings.policy.hold_until_ms() > facts.unix_ms) return SpareReport::HOLD;
  if (facts.rebooting.contains(voter.name())) return SpareReport::REBOOT_LOCK;
  return has_spare ? SpareReport::NONE : SpareReport::NO_SPARE;
}

}  // namespace

Contacts UpdateContacts(const Contacts& earlier, const raft::Status& status, absl::Duration now,
                        const PeerFitness& fitness) {
  Contacts contacts;
  for (const raft::Status::Peer& peer : status.peers) {
    if (peer.id == status.id) continue;
    const auto known = earlier.find(peer.id.value);
    Contact contact = known == earlier.end() ? Contact{now, std::nullopt} : known->second;
    if (peer.lately_active) contact.heard_at = now;
    if (!KeepsUp(status, peer) || !fitness.MayCount(peer.id)) {
      contact.healthy_since.reset();
    } else if (!contact.healthy_since) {
      contact.healthy_since = now;
    }
    contacts[peer.id.value] = contact;
  }
  return contacts;
}

SparePlan PlanSpares(const SpareFacts& facts) {
  const stelepb::ClusterPolicy& policy = facts.settings.policy;
  SparePlan plan;
  if (policy.voters() == 0) return plan;
  plan.report.set_voters(policy.voters());
  plan.report.set_replace_after_ms(policy.replace_after_ms());
  plan.report.set_hold_left_ms(std::max(policy.hold_until_ms(), facts.unix_ms) - facts.unix_ms);
  std::vector<Candidate> spares = HealthySpares(facts);
  for (const Candidate& spare : spares) plan.report.add_healthy_spares(spare.id);

  const absl::Duration period = PeriodOf(facts);
  // One period passes between two replacements, so that a flapping link cannot rotate the voters.
  absl::Duration rest = std::max(absl::ZeroDuration(), facts.last_replacement + period - facts.now);
  for (const auto& [silence, voter] : SilentVoters(facts)) {
    SpareReport::SilentVoter* const row = plan.report.add_silent_voters();
    row->set_id(voter->id());
    row->set_silent_ms(absl::ToInt64Milliseconds(silence));
    row->set_obstacle(ObstacleOf(facts, *voter, !spares.empty()));
    if (row->obstacle() != SpareReport::NONE) continue;
    const Candidate spare = TakeBest(facts, voter->id(), &spares);
    const absl::Duration wait = std::max({period - silence, spare.wait, rest});
    row->set_spare_id(spare.id);
    row->set_replaced_in_ms(absl::ToInt64Milliseconds(wait));
    rest = wait + period;
    if (wait > absl::ZeroDuration()) continue;
    plan.promoted = spare.id;
    plan.replaced = voter->id();
  }
  if (plan.promoted == 0 && !spares.empty() &&
      std::cmp_less(std::ranges::count_if(facts.members, CountsAsVoter), policy.voters())) {
    const Candidate spare = TakeBest(facts, 0, &spares);
    if (spare.wait == absl::ZeroDuration()) plan.promoted = spare.id;
  }
  return plan;
}

}  // namespace stele::server
