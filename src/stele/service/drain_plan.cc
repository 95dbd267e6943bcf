#include "src/stele/service/drain_plan.h"

#include <algorithm>
#include <set>

#include "absl/strings/str_cat.h"
#include "src/base/pki/address.h"
#include "src/base/pki/client_files.h"
#include "src/base/status_macros.h"
#include "src/base/text/nearest.h"
#include "src/client/txn_builder.h"
#include "src/raft/check.h"
#include "src/stele/service/service_text.h"

namespace stele::service {
namespace {

constexpr char kListHint[] = "; `stele service list --all` shows the instances and their hosts";

std::string DrainKeyOf(const std::string& record_key) {
  return absl::StrCat(kHealthRoot, record_key, kDrainSuffix);
}

std::int64_t RevisionOf(const std::optional<Entry>& entry) {
  return entry ? entry->mod_revision : 0;
}

std::string TitleOf(const InstanceStatus& instance) {
  const ServiceRecord& record = instance.record;
  return absl::StrCat(record.service(), " ",
                      record.host.empty() ? record.Instance() : record.Address());
}

// Whether its service counts on it. One that was stopped on purpose is only history.
bool IsWanted(const InstanceStatus& instance) {
  return instance.is_running || instance.is_expected || instance.state == State::kDrained;
}

absl::StatusOr<Instances> NamedAmong(const Instances& candidates, const DrainTarget& target) {
  Instances found;
  Strings names;
  for (const InstanceStatus& each : candidates) {
    // A record at the service's own key has no name, and is listed with a dash.
    const Strings own = {each.record.path.size() > 1 ? each.record.Instance() : "-",
                         each.record.Address()};
    if (std::ranges::contains(own, target.instance)) found.push_back(each);
    names.insert(names.end(), own.begin(), own.end());
  }
  if (!found.empty()) return found;
  return absl::NotFoundError(
      absl::StrCat(target.service, " has no instance ", Quoted(target.instance),
                   Printable(server::DidYouMean(target.instance, names)), kListHint));
}

absl::Status CheckHost(const std::string& host, const DrainTarget& target,
                       const Instances& candidates, const ServiceKeys& keys) {
  std::set<std::string> names;
  std::string hint;
  for (const InstanceStatus& each : candidates) {
    // The host may have another name by now.
    if (each.drain_scope == target.ScopeOn(host)) return absl::OkStatus();
    if (each.machine.empty()) continue;
    names.insert(each.machine);
    if (each.record.host == host) hint = absl::StrCat(" (give its name, ", each.machine, ")");
  }
  if (target.IsWholeHost()) {
    for (const auto& [name, drain] : keys.host_drains) names.insert(name);
  }
  if (names.contains(host)) return absl::OkStatus();
  if (hint.empty()) hint = server::DidYouMean(host, {names.begin(), names.end()});
  return absl::NotFoundError(absl::StrCat(
      target.IsWholeHost() ? "no service has an instance" : target.service + " has no instance",
      " on the host ", Quoted(host), Printable(hint), kListHint));
}

// A record that names no host may still have the address of one, and then keeps it in rotation.
bool SharesAddress(const InstanceStatus& instance, const DrainTarget& target,
                   const Instances& all) {
  const std::string& address = instance.record.host;
  return instance.machine.empty() && instance.state == State::kReady &&
         !pki::Address{address}.IsLoopback() &&
         std::ranges::any_of(all, [&](const InstanceStatus& other) {
           return other.record.host == address && IsWanted(other) &&
                  std::ranges::contains(target.hosts, other.machine);
         });
}

// An instance that has gone gets a drain only if the user can mean no other, because the undrain
// would wait for it.
bool IsToBeDrained(const InstanceStatus& instance, const DrainTarget& target,
                   const Instances& meant) {
  return target.hosts.empty() || instance.is_running ||
         (!target.IsWholeHost() && std::ranges::none_of(meant, [&](const InstanceStatus& other) {
           return other.is_running && other.machine == instance.machine;
         }));
}

// A ready instance of the same service that the drain does not reach; null if there is none.
const InstanceStatus* SpareOf(const InstanceStatus& instance, const ServiceSurvey& survey,
                              const Instances& meant) {
  const auto spare = std::ranges::find_if(survey.instances, [&](const InstanceStatus& other) {
    return other.state == State::kReady && other.record.service() == instance.record.service() &&
           !std::ranges::contains(meant, other.key, &InstanceStatus::key) &&
           !survey.keys.host_drains.contains(other.machine);
  });
  return spare == survey.instances.end() ? nullptr : &*spare;
}

bool RunsOnOneHost(const InstanceStatus& instance, const Instances& all) {
  return std::ranges::none_of(all, [&](const InstanceStatus& other) {
    return other.record.service() == instance.record.service() && IsWanted(other) &&
           other.machine != instance.machine;
  });
}

// A repeated command without a note keeps the earlier one.
bool IsCoveredBy(const Drain& wanted, const Drain& stored) {
  return stored.of_host == wanted.of_host && (wanted.note.empty() || wanted.note == stored.note);
}

// The drains of whole hosts. The condition keeps two commands from each counting on the instances
// of the other's host.
client::TxnBuilder DrainOfHosts(const DrainTarget& target, const ServiceSurvey& survey,
                                Drain drain) {
  client::TxnBuilder txn;
  txn.When(client::Operand(etcdserverpb::Compare::MOD,
                           client::KeyRange::Prefix(kHostDrainsPrefix)) < survey.revision + 1);
  for (const std::string& host : target.hosts) {
    drain.of_host = host;
    const auto stored = survey.keys.host_drains.find(host);
    if (stored != survey.keys.host_drains.end() && IsCoveredBy(drain, stored->second)) continue;
    txn.Then(client::PutOf(kHostDrainsPrefix + host, EncodeDrain(drain)));
  }
  return txn;
}

// Writes the drain and deletes the record. It has no operations if both are done.
client::TxnBuilder DrainOfInstance(const InstanceStatus& instance, const InstanceKeys& keys,
                                   const DrainTarget& target, Drain drain) {
  client::TxnBuilder txn;
  drain.machine = instance.machine;
  drain.of_host = target.hosts.empty() ? "" : target.ScopeOn(instance.machine);
  drain.record = ServiceValue(instance.record.host, instance.record.port);
  if (keys.drain) {
    const Drain stored = DecodeDrain(keys.drain->value.value_or(""));
    // A drain by host leaves another drain alone, which then outlasts it.
    const bool stays =
        IsCoveredBy(drain, stored) || (!target.hosts.empty() && stored.of_host != drain.of_host);
    if (stays && !keys.record) return txn;
    if (!stored.record.empty()) drain.record = stored.record;
    drain.restores = stored.restores && !keys.record;
  }
  if (keys.record) drain.record = keys.record->value.value_or("");
  txn.When(client::ModRevisionOf(instance.key) == RevisionOf(keys.record))
      .When(client::ModRevisionOf(DrainKeyOf(instance.key)) == RevisionOf(keys.drain))
      .Then(client::PutOf(DrainKeyOf(instance.key), EncodeDrain(drain)))
      .Then(client::DeleteOf(client::KeyRange::One(instance.key)));
  return txn;
}

etcdserverpb::TxnRequest UndrainOfInstance(const std::string& record_key,
                                           const InstanceKeys& keys) {
  STELE_CHECK(keys.drain.has_value());
  const Drain drain = DecodeDrain(keys.drain->value.value_or(""));
  client::TxnBuilder txn;
  txn.When(client::ModRevisionOf(DrainKeyOf(record_key)) == RevisionOf(keys.drain))
      .Then(client::DeleteOf(client::KeyRange::One(DrainKeyOf(record_key))));
  if (drain.restores && !keys.record && !keys.report) {
    txn.When(client::ModRevisionOf(record_key) == 0).Then(client::PutOf(record_key, drain.record));
  }
  return txn.request();
}

}  // namespace

std::string DrainTarget::ScopeOn(const std::string& host) const {
  return IsWholeHost() ? host : absl::StrCat(host, "/", service);
}

bool DrainTarget::HasScope(const std::string& scope) const {
  return std::ranges::any_of(hosts,
                             [&](const std::string& host) { return ScopeOn(host) == scope; });
}

absl::StatusOr<Instances> InstancesOf(const DrainTarget& target, const ServiceSurvey& survey) {
  STELE_CHECK(target.hosts.empty() != target.instance.empty());
  const Strings path = target.IsWholeHost() ? Strings() : Strings{target.service};
  Instances candidates = Select(survey.instances, path);
  if (candidates.empty() && !target.IsWholeHost()) {
    return absl::NotFoundError(WhyNoneIsReady(survey.instances, path, {}));
  }
  if (target.hosts.empty()) return NamedAmong(candidates, target);
  for (const std::string& host : target.hosts) {
    STELE_TRY(CheckHost(host, target, candidates, survey.keys));
  }
  std::erase_if(candidates, [&](const InstanceStatus& each) {
    return !std::ranges::contains(target.hosts, each.machine) &&
           !target.HasScope(each.drain_scope) && !SharesAddress(each, target, survey.instances);
  });
  return candidates;
}

absl::StatusOr<Transactions> PlanDrain(const DrainTarget& target, const ServiceSurvey& survey,
                                       const Instances& meant, const Drain& drain,
                                       bool allows_outage) {
  Transactions plan;
  for (const InstanceStatus& each : meant) {
    if (!IsToBeDrained(each, target, meant) || (each.is_running && !each.follows_drains)) continue;
    client::TxnBuilder txn =
        DrainOfInstance(each, survey.keys.instances.at(each.key), target, drain);
    const bool may_be_last =
        allows_outage || (target.IsWholeHost() && RunsOnOneHost(each, survey.instances));
    if (each.state == State::kReady && !may_be_last) {
      const InstanceStatus* const spare = SpareOf(each, survey, meant);
      if (spare == nullptr) {
        return absl::FailedPreconditionError(absl::StrCat(
            each.record.service(),
            " would have no ready instance; bring another one up, or add --allow-outage"));
      }
      txn.When(client::CreateRevisionOf(spare->key) > 0);
    }
    if (!txn.request().success().empty()) plan.push_back(txn.request());
  }
  if (!target.IsWholeHost()) return plan;
  // First, so that no instance can start between this and the drains of the others.
  const client::TxnBuilder hosts = DrainOfHosts(target, survey, drain);
  if (!hosts.request().success().empty()) plan.insert(plan.begin(), hosts.request());
  return plan;
}

absl::StatusOr<Transactions> PlanUndrain(const DrainTarget& target, const ServiceSurvey& survey,
                                         const Instances& meant) {
  Transactions plan;
  std::string other_host;
  for (const auto& [host, drain] : survey.keys.host_drains) {
    const auto is_there = [&host](const InstanceStatus& each) { return each.IsOnHost(host); };
    if (target.HasScope(drain.of_host)) {
      plan.push_back(client::TxnBuilder()
                         .Then(client::DeleteOf(client::KeyRange::One(kHostDrainsPrefix + host)))
                         .request());
    } else if (std::ranges::contains(target.hosts, host) || std::ranges::any_of(meant, is_there)) {
      other_host = drain.of_host;
    }
  }
  if (!other_host.empty() && plan.empty()) {
    return absl::FailedPreconditionError(
        "the whole host is drained; end that with: stele service undrain --host " +
        Printable(pki::ShellWord(other_host)));
  }
  for (const InstanceStatus& each : meant) {
    const InstanceKeys& keys = survey.keys.instances.at(each.key);
    if (!keys.drain) continue;
    const std::string scope = DecodeDrain(keys.drain->value.value_or("")).of_host;
    if (target.hosts.empty() || (each.is_running && target.HasScope(scope))) {
      plan.push_back(UndrainOfInstance(each.key, keys));
    }
  }
  return plan;
}

Strings DrainFailures(const DrainTarget& target, const Instances& meant) {
  Strings failures;
  for (const InstanceStatus& each : meant) {
    if (each.state == State::kDrained || !IsToBeDrained(each, target, meant)) continue;
    failures.push_back(absl::StrCat(
        TitleOf(each),
        " is not drained, because no program follows its drains. Delete a record that has no "
        "lease, and use `stele fleet drain` for the fleet's jobs. `stele service register` needs "
        "release 0.7.0, and readwrite on ",
        Printable(kHealthRoot + each.key.substr(0, each.key.rfind('/') + 1))));
  }
  return failures;
}

Strings UndrainFailures(const DrainTarget& target, const Instances& meant) {
  Strings failures;
  for (const InstanceStatus& each : meant) {
    if (each.state == State::kReady || (!target.hosts.empty() && !IsWanted(each))) continue;
    std::string& line = failures.emplace_back(TitleOf(each) + " is not ready: " + each.reason);
    if (each.state == State::kDrained) {
      absl::StrAppend(&line, "; to end its drain, run: stele service undrain ", TitleOf(each));
    }
  }
  if (failures.empty() && !target.IsWholeHost() &&
      !std::ranges::contains(meant, State::kReady, &InstanceStatus::state)) {
    failures.push_back(target.service + " has no running instance there");
  }
  return failures;
}

}  // namespace stele::service
