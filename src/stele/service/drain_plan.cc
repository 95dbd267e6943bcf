#include "src/stele/service/drain_plan.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/nearest.h"
#include "src/client/txn_builder.h"
#include "src/stele/service/service_text.h"

namespace stele::service {
namespace {

std::string DrainKeyOf(const std::string& record_key) {
  return absl::StrCat(kHealthRoot, record_key, kDrainSuffix);
}

std::int64_t RevisionOf(const std::optional<Entry>& entry) {
  return entry ? entry->mod_revision : 0;
}

}  // namespace

std::set<std::string> NamesOfHost(const std::string& host, const std::vector<InstanceStatus>& all) {
  std::set<std::string> names = {host};
  for (const InstanceStatus& each : all) {
    const std::string& address = each.record.host;
    const bool is_loopback =
        address.starts_with("127.") || address == "::1" || address == "localhost";
    // The address of one that has gone may be another host's now.
    const bool is_current = each.is_running || each.state == State::kDrained;
    if (each.machine == host && is_current && !is_loopback && !address.empty()) {
      names.insert(address);
    }
  }
  return names;
}

absl::StatusOr<std::vector<InstanceStatus>> InstancesOf(const DrainTarget& target,
                                                        const ServiceKeys& keys,
                                                        const std::vector<InstanceStatus>& all) {
  const Strings path = target.IsWholeHost() ? Strings() : Strings{target.service};
  const std::vector<InstanceStatus> candidates = Select(all, path);
  if (candidates.empty() && !target.IsWholeHost()) {
    return absl::NotFoundError(WhyNoneIsReady(all, path, {}));
  }
  const bool is_by_host = !target.host.empty();
  const std::string wanted = absl::AsciiStrToLower(is_by_host ? target.host : target.instance);
  const std::set<std::string> meant = is_by_host ? NamesOfHost(wanted, all) : std::set{wanted};
  std::vector<InstanceStatus> found;
  std::set<std::string> names;
  for (const InstanceStatus& each : candidates) {
    const ServiceRecord& record = each.record;
    // A record at the service's own key has no name, and is listed with a dash.
    const Strings own =
        is_by_host ? Strings{each.machine, record.host}
                   : Strings{record.path.size() > 1 ? record.Instance() : "-", record.Address()};
    const bool is_named = std::ranges::any_of(
        own, [&meant](const std::string& name) { return meant.contains(name); });
    // The host may have another name by now.
    if (is_named || (is_by_host && each.drain_scope == target.Scope())) found.push_back(each);
    names.insert(own.begin(), own.end());
  }
  if (!found.empty() || (target.IsWholeHost() && keys.host_drains.contains(wanted))) return found;
  if (target.IsWholeHost()) {
    for (const auto& [host, drain] : keys.host_drains) names.insert(host);
  }
  return absl::NotFoundError(absl::StrCat(
      target.IsWholeHost() ? "no service has an instance " : target.service + " has no instance ",
      is_by_host ? "on the host " : "", Quoted(wanted),
      Printable(server::DidYouMean(wanted, {names.begin(), names.end()})),
      "; `stele service list --all` shows the instances and their hosts"));
}

bool IsDrainedWithHost(const InstanceStatus& instance, const DrainTarget& target,
                       const std::vector<InstanceStatus>& on_host) {
  // Another drain is somebody else's, and outlasts this one.
  if (instance.state == State::kDrained && instance.drain_scope != target.Scope()) return false;
  if (instance.is_running) return true;
  return instance.owner == InstanceStatus::Owner::kFollowsDrains && !target.IsWholeHost() &&
         std::ranges::none_of(on_host, [&instance](const InstanceStatus& other) {
           return other.is_running && other.record.service() == instance.record.service();
         });
}

absl::StatusOr<etcdserverpb::TxnRequest> DrainTransaction(const InstanceStatus& instance,
                                                          const InstanceKeys& keys, Drain drain) {
  const std::optional<Drain> former =
      keys.drain ? std::optional(DecodeDrain(keys.drain->value.value_or(""))) : std::nullopt;
  const bool renews = former && !instance.is_running;
  if (instance.owner == InstanceStatus::Owner::kOther && !renews) {
    return absl::FailedPreconditionError(absl::StrCat(
        "its program does not follow drains. `stele service register` does from release 0.7.0, "
        "within 30 s of a grant of readwrite on ",
        Printable(kHealthRoot + instance.key.substr(0, instance.key.rfind('/') + 1)),
        ". For the fleet's jobs, use `stele fleet drain`"));
  }
  drain.machine = instance.machine;
  drain.restores = instance.owner == InstanceStatus::Owner::kNobody;
  drain.record = ServiceValue(instance.record.host, instance.record.port);
  if (former && !former->record.empty()) drain.record = former->record;
  if (keys.record) drain.record = keys.record->value.value_or("");
  return client::TxnBuilder()
      .When(client::ModRevisionOf(instance.key) == RevisionOf(keys.record))
      .When(client::ModRevisionOf(DrainKeyOf(instance.key)) == RevisionOf(keys.drain))
      .Then(client::PutOf(DrainKeyOf(instance.key), EncodeDrain(drain)))
      .Then(client::DeleteOf(client::KeyRange::One(instance.key)))
      .request();
}

std::set<std::string> ReplacedAmong(const std::vector<InstanceStatus>& on_host,
                                    const ServiceKeys& keys) {
  std::set<std::string> replaced;
  std::set<std::string> successors;
  for (const InstanceStatus& lost : on_host) {
    const std::optional<Entry>& drain = keys.instances.at(lost.key).drain;
    if (lost.is_running || !drain) continue;
    const Strings siblings = DecodeDrain(drain->value.value_or("")).siblings;
    for (const InstanceStatus& each : on_host) {
      if (each.state == State::kReady && each.record.service() == lost.record.service() &&
          !std::ranges::contains(siblings, each.key) && successors.insert(each.key).second) {
        replaced.insert(lost.key);
        break;
      }
    }
  }
  return replaced;
}

etcdserverpb::TxnRequest UndrainTransaction(const std::string& record_key,
                                            const InstanceKeys& keys) {
  const Drain drain = DecodeDrain(keys.drain->value.value_or(""));
  client::TxnBuilder txn;
  txn.When(client::ModRevisionOf(DrainKeyOf(record_key)) == RevisionOf(keys.drain))
      .Then(client::DeleteOf(client::KeyRange::One(DrainKeyOf(record_key))));
  if (drain.restores && !keys.record && !keys.report) {
    txn.When(client::ModRevisionOf(record_key) == 0).Then(client::PutOf(record_key, drain.record));
  }
  return txn.request();
}

}  // namespace stele::service
