#include "src/fleet/agent/presence.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/agent/copied_disk.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"

namespace stele::fleet {
namespace {

constexpr int kRenewalsPerTtl = 5;
constexpr absl::Duration kStoreRetry = absl::Milliseconds(300);

// A clone that nobody has accepted must not lock the original out.
bool YieldsTo(const Host& holder, const Host& applicant) {
  return IsOfCopiedDisk(holder.dispute) && applicant.dispute.empty();
}

}  // namespace

Presence::Presence(Store& store, Machine& machine, const FleetState& view, Host host,
                   int64_t ttl_seconds)
    : store_(store),
      machine_(machine),
      view_(view),
      host_(std::move(host)),
      ttl_seconds_(ttl_seconds),
      ttl_(absl::Seconds(ttl_seconds)),
      last_contact_(machine.Now().uptime - ttl_) {}

void Presence::Step(Tick& tick) {
  if (tick.Reached(renew_at_)) {
    renew_at_ = kNever;
    if (std::exchange(changes_lease_, false)) {
      lease_ = 0;
      was_registered_ = false;
    }
    if (lease_ == 0) {
      Grant(tick.uptime);
    } else {
      Renew(tick.uptime);
    }
  }
  if (lease_ != 0 && view_.revision != 0) Register(tick);
}

int64_t Presence::registered_lease() const {
  const auto record = view_.hosts.find(host_.name);
  return record != view_.hosts.end() && record->second.lease == lease_ ? lease_ : 0;
}

void Presence::Grant(Uptime now) {
  store_.Grant(ttl_seconds_, [this, now](const absl::StatusOr<int64_t>& lease) {
    if (!lease.ok()) return Fail(lease.status());
    lease_ = *lease;
    host_.since = machine_.Now().wall;
    Confirm(now);
  });
}

void Presence::Renew(Uptime now) {
  store_.Renew(lease_, [this, now](const absl::Status& status) {
    if (status.ok()) return Confirm(now);
    if (!absl::IsNotFound(status)) return Fail(status);
    Complain("the host's lease has expired; registering again");
    lease_ = 0;
    certain_until_ = -absl::InfiniteDuration();
    renew_at_ = now;
  });
}

// The store counts the TTL from a moment after the request was sent.
void Presence::Confirm(Uptime sent_at) {
  const Uptime now = machine_.Now().uptime;
  const absl::Duration silence = now - std::exchange(last_contact_, now);
  if (silence > ttl_ / 2) {
    settled_at_ = std::max(settled_at_, now + std::min(silence, 2 * ttl_));
  }
  certain_until_ = sent_at + ttl_;
  renew_at_ = sent_at + ttl_ / kRenewalsPerTtl;
  if (registered_lease() != 0 && !std::exchange(complaint_, "").empty()) {
    machine_.Info("in contact with the store again");
  }
}

void Presence::Fail(const absl::Status& status) {
  if (complaint_.empty()) {
    Complain(absl::StrCat("cannot reach the store, and will keep trying: ", status.message()));
  }
  renew_at_ = machine_.Now().uptime + kStoreRetry;
}

void Presence::Register(Tick& tick) {
  const auto found = view_.hosts.find(host_.name);
  const StoredHost absent;
  const StoredHost& record = found == view_.hosts.end() ? absent : found->second;
  if (record.lease == lease_) {
    if (!std::exchange(was_registered_, true)) machine_.Info("registered as " + host_.name);
    if (record.host == host_) return;
  } else if (record.lease != 0 && record.host && !YieldsTo(*record.host, host_)) {
    // An agent that was restarted takes over from its former self, once.
    if (record.host->address != host_.address) {
      return Complain(absl::StrCat("the agent at ", record.host->address, " has the name ",
                                   host_.name, "; waiting for it to end. Use another --name"));
    }
    if (was_registered_) return;
  }
  if (!tick.Reached(register_at_)) return;
  register_at_ = kNever;
  const std::string key = HostKey(host_.name);
  store_.Commit(
      {{{key, Guard::Field::kModRevision, record.mod_revision}}, {{key, Encode(host_), lease_}}},
      [this](const absl::StatusOr<Outcome>& outcome) {
        register_at_ = machine_.Now().uptime + kStoreRetry;
        if (outcome.ok()) return;
        Complain(absl::StrCat("cannot register the host: ", outcome.status().message()));
      });
}

void Presence::Complain(const std::string& message) {
  if (std::exchange(complaint_, message) != message) machine_.Warn(message);
}

}  // namespace stele::fleet
