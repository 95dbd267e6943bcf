#include "tests/sim/recovery/follow_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/features/follow/forwarder.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

constexpr std::int64_t kHeldLeaseSeconds = 8;

std::int64_t ModRevisionOf(const storage::ReadView& view, const std::string& key) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  etcdserverpb::RangeResponse response;
  view.Range(request, &response).IgnoreError();
  return response.kvs().empty() ? 0 : response.kvs(0).mod_revision();
}

}  // namespace

FollowClients::FollowClients(std::uint64_t seed, Site* site, SimEtcd* etcd, Tally* tally)
    : random_(seed, "clients"), site_(*site), etcd_(*etcd), tally_(*tally) {
  Act();
}

void FollowClients::Act() {
  site_.queue().After(random_.Exponential(60.0 * kMillisecond), [this] { Act(); });
  if (!is_running_) return;
  const std::uint64_t choice = random_.Below(10);
  if (choice < 4) return PutNewKey();
  if (choice < 6) return ChangeOldKeys();
  choice < 8 ? Read() : KeepLease();
}

void FollowClients::AtMember(std::function<void(server::Forwarder&)> task) {
  Machine* const machine = site_.machines()[random_.Below(site_.machines().size())];
  if (!machine->is_ready()) return;
  machine->daemon()->Post([daemon = machine->daemon(), task = std::move(task)] {
    task(*static_cast<server::Forwarder*>(daemon->ports().proposer));
  });
}

void FollowClients::Write(stelepb::Command command, bool is_direct, Done done) {
  const auto answer = [this, losses = losses_,
                       done = std::move(done)](const storage::CommandResult& result) {
    if (result.status.ok() && losses == losses_) done(result);
  };
  if (is_direct && etcd_.is_up()) return answer(etcd_.Apply(command));
  AtMember([command = std::move(command), answer](server::Forwarder& forwarder) mutable {
    forwarder.Propose(&command, answer);
  });
}

void FollowClients::PutNewKey() {
  const std::string key = absl::StrCat("w", ++keys_);
  stelepb::Command command;
  command.mutable_put()->set_key(key);
  const bool is_direct = bypasses_ && random_.Chance(0.3);
  Write(command, is_direct, [this, key](const storage::CommandResult& result) {
    ++tally_["writes acknowledged on either side"];
    site_.Trace("client", absl::StrCat(key, " is acknowledged at ", result.revision));
    if (!acknowledged_.emplace(result.revision, key).second) {
      violation_ = absl::StrCat("split: ", key, " and ", acknowledged_[result.revision],
                                " both have revision ", result.revision);
    }
  });
}

void FollowClients::ChangeOldKeys() {
  stelepb::Command command;
  const std::string key = absl::StrCat("h", random_.Below(6));
  const std::uint64_t choice = random_.Below(100);
  if (choice < 40) {
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(absl::StrCat(keys_));
  } else if (choice < 70) {
    command.mutable_delete_range()->set_key(key);
    if (choice < 50) command.mutable_delete_range()->set_range_end("i");
  } else if (choice < 96) {
    // The largest ones are staged in pieces.
    const std::size_t bytes = random_.Chance(0.01) ? 300'000 : 3;
    for (const char* suffix : {"c", "a", "b"}) {
      auto* const put = command.mutable_txn()->add_success()->mutable_request_put();
      put->set_key(key + suffix);
      put->set_value(std::string(bytes, 'v'));
    }
    command.mutable_txn()->add_success()->mutable_request_delete_range()->set_key(key);
  } else if (!acknowledged_.empty()) {
    command.mutable_compact()->set_revision(acknowledged_.rbegin()->first - random_.Between(0, 20));
  } else {
    return;
  }
  Write(command, bypasses_ && random_.Chance(0.3), [](const storage::CommandResult&) {});
}

void FollowClients::Compact(std::int64_t revision) {
  stelepb::Command command;
  command.mutable_compact()->set_revision(revision);
  Write(command, /*is_direct=*/false, [](const storage::CommandResult&) {});
}

std::int64_t FollowClients::FirstKeyAfter(std::int64_t revision) const {
  const auto first = acknowledged_.upper_bound(revision);
  return first == acknowledged_.end() ? 0 : first->first;
}

void FollowClients::Read() {
  const std::int64_t known = acknowledged_.empty() ? 0 : acknowledged_.rbegin()->first;
  const auto check = [this, known, losses = losses_, lease = lease_,
                      until = lease_until_](const absl::StatusOr<server::Reader::View>& view) {
    if (!view.ok() || losses != losses_) return;
    ++tally_["linearizable reads"];
    if ((*view)->current_revision() < known) {
      violation_ = absl::StrCat("stale: a read at ", (*view)->current_revision(), " after ", known);
    }
    if (lease != 0 && site_.now() < until && ModRevisionOf(**view, absl::StrCat("l", lease)) == 0) {
      violation_ = absl::StrCat("lease: ", lease, " has ended before its promised time");
    }
  };
  AtMember([check](server::Forwarder& forwarder) { forwarder.Linearizable(check); });
}

void FollowClients::ExpectInEveryRead(const std::string& key) {
  if (site_.now() < next_probe_) return;
  next_probe_ = site_.now() + 20 * kMillisecond;
  const auto check = [this, key](const absl::StatusOr<server::Reader::View>& view) {
    if (view.ok() && ModRevisionOf(**view, key) == 0) violation_ = "outdated: a read lacks " + key;
  };
  AtMember([check](server::Forwarder& forwarder) { forwarder.Linearizable(check); });
}

// One lease is held at a time, and now and then left to expire.
void FollowClients::KeepLease() {
  const Micros until = site_.now() + kHeldLeaseSeconds * kSecond;
  if (lease_ != 0 && site_.now() < lease_until_ && random_.Chance(0.97)) {
    const auto renewed = [this, lease = lease_, until](absl::StatusOr<server::LeaseAnswer> answer) {
      if (!answer.ok() || !answer->found || lease != lease_) return;
      ++tally_["renewals"];
      lease_until_ = std::max(lease_until_, until);
    };
    return AtMember(
        [lease = lease_, renewed](server::Forwarder& member) { member.Ask(lease, true, renewed); });
  }
  const std::int64_t lease = ++leases_;
  stelepb::Command grant;
  grant.mutable_lease_grant()->set_id(lease);
  grant.mutable_lease_grant()->set_ttl_seconds(kHeldLeaseSeconds);
  Write(grant, false, [this, lease, until](const storage::CommandResult&) {
    stelepb::Command put;
    put.mutable_put()->set_key(absl::StrCat("l", lease));
    put.mutable_put()->set_lease(lease);
    Write(put, false, [this, lease, until](const storage::CommandResult&) {
      lease_ = lease;
      lease_until_ = until;
    });
  });
}

void FollowClients::Forget(std::int64_t revision) {
  acknowledged_.erase(acknowledged_.upper_bound(revision), acknowledged_.end());
  lease_ = 0;
  ++losses_;
}

void FollowClients::Check() const {
  if (!violation_.empty()) throw Violation(violation_);
}

void FollowClients::CheckComplete(const std::string& who, const storage::ReadView& view) const {
  for (const auto& [revision, key] : acknowledged_) {
    if (ModRevisionOf(view, key) == revision) continue;
    throw Violation(absl::StrCat("lost: ", who, " lacks ", key, " of revision ", revision));
  }
}

}  // namespace stele::sim
