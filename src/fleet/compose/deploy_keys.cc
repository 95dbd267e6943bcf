#include "src/fleet/compose/deploy_keys.h"

#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/compose/option_keys.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

using Condition = RestartPolicy::Condition;

absl::StatusOr<int64_t> ParseCount(const std::string& text) {
  int64_t count = 0;
  if (absl::SimpleAtoi(text, &count) && count >= 0) return count;
  return absl::InvalidArgumentError(Quoted(text) + " must be a whole number, 0 or more");
}

absl::StatusOr<int64_t> ParseProcessLimit(const std::string& text) {
  return ParseCount(text == "-1" ? "0" : text);
}

absl::StatusOr<int64_t> ParseRatioAsPercent(const std::string& text) {
  double ratio = 0;
  if (absl::SimpleAtod(text, &ratio) && ratio >= 0 && ratio <= 1) return std::llround(ratio * 100);
  return absl::InvalidArgumentError(Quoted(text) + " must be a number from 0 to 1");
}

absl::StatusOr<RestartPolicy> ParseRestart(const std::string& text) {
  constexpr std::string_view kLimited = "on-failure:";
  RestartPolicy policy;
  // Tools that follow YAML 1.1 rewrite an unquoted `no` as `false`.
  if (text == "no" || text == "false") {
    policy.condition = Condition::kNever;
  } else if (text == "on-failure" ||
             (text.starts_with(kLimited) &&
              absl::SimpleAtoi(text.substr(kLimited.size()), &policy.max_attempts))) {
    policy.condition = Condition::kOnFailure;
  } else if (text != "always" && text != "unless-stopped") {
    return absl::InvalidArgumentError(
        Quoted(text) + " must be no, always, unless-stopped, on-failure or on-failure:COUNT");
  }
  return policy;
}

// A number that can be given in two places, which must then agree.
std::optional<int64_t> EitherOf(const Setting& plain, const Setting& in_deploy,
                                absl::StatusOr<int64_t> (*parse)(const std::string&)) {
  const std::optional<int64_t> first = plain.Parse(parse);
  const std::optional<int64_t> second = in_deploy.Parse(parse);
  if (first && second && first != second) {
    plain.Error(absl::StrCat("differs from ", in_deploy.node().key, " in line ",
                             in_deploy.node().line, "; keep one of the two"));
  }
  return second ? second : first;
}

void ReadResources(Section& service, const Setting& setting, ContainerSpec& spec) {
  Section resources(setting);
  Section limits(resources["limits"]);
  Section reservations(resources["reservations"]);
  spec.limits = {EitherOf(service["mem_limit"], limits["memory"], ParseMemory).value_or(0),
                 EitherOf(service["cpus"], limits["cpus"], ParseCpus).value_or(0)};
  spec.pids_limit = EitherOf(service["pids_limit"], limits["pids"], ParseProcessLimit).value_or(0);
  spec.reservations = {
      EitherOf(service["mem_reservation"], reservations["memory"], ParseMemory).value_or(0),
      reservations["cpus"].Parse(ParseCpus).value_or(0)};
  ReadGpus(reservations["devices"], spec.options);
  reservations.Refuse({"generic_resources"}, "remove it");
}

void ReadRestart(const Setting& restart, const Setting& restart_policy, RestartPolicy& policy) {
  policy = restart.Parse(ParseRestart).value_or(policy);
  if (!restart_policy.present()) return;
  policy = {};
  Section keys(restart_policy);
  keys["condition"].Choose(policy.condition, {{"any", Condition::kAlways},
                                              {"on-failure", Condition::kOnFailure},
                                              {"none", Condition::kNever},
                                              {"always", Condition::kAlways},
                                              {"unless-stopped", Condition::kAlways},
                                              {"no", Condition::kNever}});
  keys["delay"].Read(policy.delay);
  keys["max_attempts"].Read(policy.max_attempts);
  keys.Ignore({"window"}, "max_attempts counts failures in a row");
}

void ReadConstraints(const Setting& setting, std::vector<Constraint>& constraints) {
  if (setting.is_map()) {
    for (const auto& [name, value] : setting.Pairs()) {
      constraints.push_back({AttributeNamed(name), value.value_or("")});
    }
    return;
  }
  for (const Setting& item : setting.Items()) {
    const std::optional<Constraint> constraint = item.Parse(ParseConstraint);
    if (!constraint) continue;
    constraints.push_back(*constraint);
    if (item.node().text.starts_with("node.role")) {
      item.Warn("hosts have no roles, so this tests the label `role` (stele-agent --label)");
    }
  }
}

void ReadPlacement(const Setting& setting, Placement& placement) {
  Section keys(setting);
  ReadConstraints(keys["constraints"], placement.constraints);
  keys["max_replicas_per_node"].Read(placement.max_per_host);
  for (const Setting& item : keys["preferences"].Items()) {
    Section preference(item);
    const std::optional<std::string> name = preference["spread"].Text();
    if (!name) continue;
    if (placement.spread_by.empty()) {
      placement.spread_by = AttributeNamed(*name);
    } else {
      item.Warn("ignored: only the first preference is used");
    }
  }
}

void ReadUpdateConfig(const Setting& setting, UpdatePolicy& update) {
  Section keys(setting);
  keys["parallelism"].Read(update.parallelism);
  keys["delay"].Read(update.delay);
  keys["monitor"].Read(update.monitor);
  keys["order"].Choose(update.order, {{"start-first", UpdatePolicy::Order::kStartFirst},
                                      {"stop-first", UpdatePolicy::Order::kStopFirst}});
  keys["failure_action"].Choose(update.on_failure,
                                {{"rollback", UpdatePolicy::OnFailure::kRollback},
                                 {"pause", UpdatePolicy::OnFailure::kPause},
                                 {"continue", UpdatePolicy::OnFailure::kContinue}});
  update.max_failure_percent = keys["max_failure_ratio"].Parse(ParseRatioAsPercent).value_or(0);
}

}  // namespace

void ReadDeployment(Section& service, JobRequest& job) {
  Section deploy(service["deploy"]);
  deploy["mode"].Choose(job.global, {{"replicated", false}, {"global", true}});
  job.count = EitherOf(service["scale"], deploy["replicas"], ParseCount);
  ReadResources(service, deploy["resources"], job.spec.container);
  ReadRestart(service["restart"], deploy["restart_policy"], job.spec.container.restart);
  ReadPlacement(deploy["placement"], job.spec.placement);
  ReadUpdateConfig(deploy["update_config"], job.spec.update);
  deploy.Ignore({"labels"}, "jobs have no labels; the service's `labels` go on its containers");
  deploy.Ignore({"rollback_config"}, "a rollback follows update_config");
  if (deploy["endpoint_mode"].node().text != "vip") {
    deploy.Ignore({"endpoint_mode"}, "the name tasks.SERVICE resolves to the instances' addresses");
  }
}

}  // namespace stele::fleet::compose
