#include "src/fleet/update/coordinator.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/reboot/host_addresses.h"
#include "src/fleet/store/fleet_state.h"

namespace stele::fleet::update {
namespace {

StoreFacts::Drain DrainOwner(const Entry& entry) {
  if (!entry.value) return StoreFacts::Drain::kNone;
  const absl::StatusOr<Drain> drain = DecodeDrain(*entry.value);
  return drain.ok() && drain->reason == kUpdateDrainReason ? StoreFacts::Drain::kOurs
                                                           : StoreFacts::Drain::kOperators;
}

// Differs from the host's name, so that an update never releases a lock that an operator took.
std::string HolderId(const Host& host) { return "update:" + host.name; }

}  // namespace

Coordinator::Coordinator(client::Client& client, const reboot::ConnectMember& connect, Host host,
                         Settings settings, Log warn)
    : client_(client),
      connect_(connect),
      lock_(client, connect),
      host_(std::move(host)),
      settings_(std::move(settings)),
      warn_(std::move(warn)) {}

absl::StatusOr<StoreFacts> Coordinator::Observe(bool with_reboot_facts) {
  STELE_TRY(AdvanceRollout());
  StoreFacts facts;
  const Turn* turn = rollout_ && rollout_->IsActive() ? rollout_->TurnOf(host_.name) : nullptr;
  if (turn != nullptr && turn->state == Turn::State::kUpdating) {
    facts.ticket = rollout_->Ticket();
    facts.order = rollout_->order;
    facts.is_paused = rollout_->state == Rollout::State::kPaused;
  }
  STELE_TRY_ASSIGN(const reboot::LockState lock, lock_.Read());
  const reboot::Group* group = lock.Find(settings_.group);
  facts.holds_lock = group != nullptr && group->IsHeldBy(HolderId(host_));
  STELE_TRY_ASSIGN(const Entry drain, ReadEntry(client_, DrainKey(host_.name)));
  facts.drain = DrainOwner(drain);
  if (with_reboot_facts) STELE_TRY(AddRebootFacts(lock, facts));
  return facts;
}

absl::Status Coordinator::AdvanceRollout() {
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(client_, RolloutKey(settings_.group)));
  rollout_.reset();
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Rollout> stored = DecodeRollout(*entry.value);
  if (!stored.ok()) {
    WarnOfMalformed(entry, stored.status());
    return absl::OkStatus();
  }
  rollout_ = *stored;
  if (!stored->IsActive()) return absl::OkStatus();
  Sightings hosts;
  for (const Turn& turn : stored->turns) {
    if (!turn.IsUnderWay()) continue;
    STELE_TRY_ASSIGN(hosts[turn.host], Sight(turn.host));
  }
  const Rollout next = Advance(*stored, hosts, absl::Now());
  if (next == *stored) return absl::OkStatus();
  STELE_TRY_ASSIGN(
      const Outcome outcome,
      CommitTransaction(client_, {{{entry.key, Guard::Field::kModRevision, entry.mod_revision}},
                                  {{entry.key, Encode(next)}}}));
  // After a lost race the record that was read stays in use, and the watch brings the next look.
  if (outcome.succeeded) rollout_ = next;
  return absl::OkStatus();
}

absl::StatusOr<Sighting> Coordinator::Sight(const std::string& host) {
  STELE_TRY_ASSIGN(const Entry agent, ReadEntry(client_, HostKey(host)));
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(client_, HostReportKey(host)));
  Sighting sighting = {agent.value.has_value()};
  if (!entry.value) return sighting;
  absl::StatusOr<HostReport> report = DecodeHostReport(*entry.value);
  if (report.ok()) {
    sighting.report = *std::move(report);
  } else {
    WarnOfMalformed(entry, report.status());
  }
  return sighting;
}

absl::Status Coordinator::AddRebootFacts(const reboot::LockState& lock, StoreFacts& facts) {
  STELE_TRY_ASSIGN(const Changes own, ReadSnapshot(client_, HostPrefix(host_.name)));
  FleetState state;
  state.Apply(own);
  facts.instances = std::ssize(state.malformed_assignments);
  for (const auto& [name, instance] : state.instances) {
    if (instance.assignment && !instance.assignment->finished) ++facts.instances;
  }
  STELE_TRY_ASSIGN(reboot::Voters voters, reboot::ListVoters(client_));
  const reboot::Claim claim = OwnClaim();
  if (reboot::VotersOn(claim, voters).empty()) return absl::OkStatus();
  reboot::ProbeVoters(connect_, voters);
  if (const auto refusal = reboot::CheckQuorum(lock, claim, voters)) {
    facts.quorum_problem = refusal->message;
  }
  return absl::OkStatus();
}

absl::Status Coordinator::Publish(const HostReport& report) {
  const absl::StatusOr<Entry> entry = ReadEntry(client_, HostReportKey(host_.name));
  const std::string value = Encode(report);
  if (!entry.ok() || entry->value == value) return entry.status();
  return CommitTransaction(client_,
                           {{{entry->key, Guard::Field::kModRevision, entry->mod_revision}},
                            {{entry->key, value}}})
      .status();
}

absl::Status Coordinator::Lock() {
  const auto refusal = lock_.TryLock(settings_.group, OwnClaim());
  if (!refusal.ok() || !refusal->has_value()) return refusal.status();
  return absl::UnavailableError((*refusal)->message);
}

absl::Status Coordinator::Unlock() {
  return lock_.Unlock(settings_.group, HolderId(host_)).status();
}

absl::Status Coordinator::Drain(bool force) {
  const std::string key = DrainKey(host_.name);
  return CommitTransaction(client_,
                           {{{key, Guard::Field::kModRevision, 0}},
                            {{key, fleet::Encode(fleet::Drain{kUpdateDrainReason, force})}}})
      .status();
}

absl::Status Coordinator::Undrain() {
  const absl::StatusOr<Entry> entry = ReadEntry(client_, DrainKey(host_.name));
  if (!entry.ok() || DrainOwner(*entry) != StoreFacts::Drain::kOurs) return entry.status();
  return CommitTransaction(client_,
                           {{{entry->key, Guard::Field::kModRevision, entry->mod_revision}},
                            {{entry->key, std::nullopt}}})
      .status();
}

std::string Coordinator::MemberProblem() {
  const absl::StatusOr<reboot::Voters> voters = reboot::ListVoters(client_);
  if (!voters.ok()) return absl::StrCat("the store does not answer: ", voters.status().message());
  reboot::Voters own = reboot::VotersOn(OwnClaim(), *voters);
  reboot::ProbeVoters(connect_, own);
  for (const reboot::Voter& voter : own) {
    if (!voter.problem.empty()) return absl::StrCat("member ", voter.name, ": ", voter.problem);
  }
  return "";
}

reboot::Claim Coordinator::OwnClaim() const {
  reboot::Claim claim = {HolderId(host_), settings_.member, reboot::OwnAddresses()};
  claim.addresses.insert(claim.addresses.end(), {host_.name, host_.address});
  return claim;
}

void Coordinator::WarnOfMalformed(const Entry& entry, const absl::Status& problem) {
  constexpr size_t kMaxRemembered = 1000;
  if (warnings_.size() >= kMaxRemembered) warnings_.clear();
  const std::string message = MalformedMessage(entry.key, std::string(problem.message()));
  if (warnings_.insert(message).second) warn_(message);
}

}  // namespace stele::fleet::update
