#include "src/stele/service/instance_state.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "src/base/pki/client_files.h"
#include "src/command/discovery/catalog.h"

namespace stele::service {

using text::Json;

template <typename Visitor>
void Fields(Visitor& field, Drain& drain) {
  field("note", drain.note);
  field("since", drain.since);
  field("machine", drain.machine);
  field("of_host", drain.of_host);
  field("record", drain.record);
  field("restores", drain.restores);
}

namespace {

// Release 0.6.0 writes only the first two.
struct Report {
  std::string health;
  std::string reason;
  std::optional<absl::Time> since;
  std::string machine;
  bool drained = false;
  bool follows_drains = false;
};

template <typename Visitor>
void Fields(Visitor& field, Report& report) {
  field("health", report.health);
  field("reason", report.reason);
  field("since", report.since);
  field("machine", report.machine);
  field("drained", report.drained);
  field("follows_drains", report.follows_drains);
}

// The keys of an instance, decoded. `address` comes from the first that has one.
struct Facts {
  std::optional<ServiceRecord> record;
  std::optional<Report> report;
  std::optional<Report> last_report;  // of an instance that has ended
  std::optional<Drain> drain;
  std::optional<ServiceRecord> address;
};

Facts Decode(const std::string& domain, const std::string& key, const InstanceKeys& keys,
             Strings& problems) {
  const Strings path = PathOfKey(key.substr(ServicePrefix(domain).size()));
  Facts facts;
  const auto take_address = [&](const std::string& value) {
    const auto address = DecodeServiceRecord(domain, path, value).value_or(std::nullopt);
    if (!facts.address) facts.address = address;
    return address.has_value();
  };
  const auto report_in = [&](const std::string& value) -> std::optional<Report> {
    Report report;
    const Json json = Json::parse(value, nullptr, /*allow_exceptions=*/false);
    if (!text::FromJson(json, report).empty() || !take_address(value)) return std::nullopt;
    return report;
  };
  if (keys.record) {
    facts.address = facts.record =
        DecodeOrReport(domain, key, keys.record->value.value_or(""), problems);
  }
  if (keys.report) {
    facts.report = report_in(keys.report->value.value_or(""));
    if (!facts.report) {
      problems.push_back(absl::StrCat("the report ", Quoted(keys.report->key),
                                      " is malformed and skipped; correct or delete it"));
    }
  }
  if (keys.end && !keys.record && !facts.report) {
    if (keys.end->is_of_report) facts.last_report = report_in(keys.end->value);
    take_address(keys.end->value);
  }
  if (keys.expected && !keys.record && !facts.report && !facts.last_report) {
    facts.last_report = report_in(OnlyItemOf(keys.expected->value.value_or("")));
  }
  if (keys.drain) {
    facts.drain = DecodeDrain(keys.drain->value.value_or(""));
    take_address(facts.drain->record);
    if (!facts.address && !path.empty()) facts.address = ServiceRecord{path, ""};
  }
  return facts;
}

std::string By(const std::string& user) { return user.empty() ? "" : " by " + user; }

std::string Or(const std::string& text, const char* otherwise) {
  return text.empty() ? otherwise : text;
}

void JudgeEnd(const End& end, const std::optional<Report>& last, InstanceStatus& status) {
  const bool was_stopping = last && last->health == "stopping";
  status.state = State::kStopped;
  status.since = end.stamp.time;
  status.is_running = false;
  status.is_expected = false;
  if (was_stopping) {
    status.reason = Or(last->reason, "its program was stopped");
    status.is_expected = !last->reason.empty();
  } else if (end.cause == End::Cause::kExpired) {
    status.state = State::kExpired;
    status.reason = "its lease has expired: its program or host has died, or is cut off";
    status.is_expected = true;
  } else {
    status.reason = end.cause == End::Cause::kRevoked ? "its lease was revoked" : "it was deleted";
    status.reason += By(end.stamp.user);
  }
}

void JudgeReport(const Report& report, InstanceStatus& status) {
  status.since = report.since;
  if (report.health == "stopping") {
    status.state = State::kStopped;
    status.reason = Or(report.reason, "its program is stopping");
    status.is_expected = !report.reason.empty();
  } else if (report.health == "unhealthy") {
    status.state = State::kFailing;
    status.reason = Or(report.reason, "its program says so");
  } else if (report.health == "healthy") {
    status.reason = "it is healthy, and about to write its record";
  } else {
    status.reason = Or(report.reason, "it has not been ready yet");
  }
}

// `status` has what the instance would be without the drain.
void JudgeDrain(const Drain& drain, const std::string& user, bool is_healthy,
                InstanceStatus& status) {
  const std::string host = drain.of_host.substr(0, drain.of_host.find('/'));
  std::string reason = host.empty() || host != drain.of_host
                           ? "it was drained" + By(user)
                           : absl::StrCat("the host ", host, " was drained", By(user));
  status.drain_scope = drain.of_host;
  if (!drain.note.empty()) absl::StrAppend(&reason, ": ", drain.note);
  if (!is_healthy) absl::StrAppend(&reason, "; ", status.reason);
  status.state = State::kDrained;
  status.reason = reason;
  status.since = drain.since ? drain.since : status.since;
}

bool FollowsDrains(const InstanceKeys& keys, const Facts& facts) {
  const std::optional<Report>& report = facts.report ? facts.report : facts.last_report;
  const std::int64_t lease = keys.record ? keys.record->lease : 0;
  return report && report->follows_drains && (lease == 0 || lease == keys.report->lease);
}

}  // namespace

std::string EncodeDrain(const Drain& drain) { return text::JsonText(text::ToJson(drain)); }

Drain DecodeDrain(const std::string& value) {
  Drain drain;
  const Json json = Json::parse(OnlyItemOf(value), nullptr, /*allow_exceptions=*/false);
  return text::FromJson(json, drain).empty() ? drain : Drain{.note = value};
}

std::string ServiceKeys::RecordKeyOf(const std::string& key) const {
  absl::string_view rest = key;
  if (absl::ConsumePrefix(&rest, kHealthRoot) && !absl::ConsumeSuffix(&rest, kDrainSuffix)) {
    absl::ConsumeSuffix(&rest, kExpectedSuffix);
  }
  return absl::StartsWith(rest, ServicePrefix(domain)) ? std::string(rest) : "";
}

void ServiceKeys::Set(const Entry& entry) {
  if (absl::string_view host = entry.key; absl::ConsumePrefix(&host, kHostDrainsPrefix)) {
    host_drains.erase(std::string(host));
    if (!entry.value) return;
    Drain& drain = host_drains[std::string(host)] = DecodeDrain(*entry.value);
    if (drain.of_host.empty()) drain.of_host = std::string(host);
    return;
  }
  const std::string record_key = RecordKeyOf(entry.key);
  if (record_key.empty()) return;
  InstanceKeys& keys = instances[record_key];
  std::optional<Entry>& part = entry.key == record_key                ? keys.record
                               : entry.key.ends_with(kDrainSuffix)    ? keys.drain
                               : entry.key.ends_with(kExpectedSuffix) ? keys.expected
                                                                      : keys.report;
  part = entry.value ? std::optional(entry) : std::nullopt;
}

void ServiceKeys::NoteEnd(const std::string& key, End end) {
  const std::string record_key = RecordKeyOf(key);
  end.is_of_report = key != record_key;
  if (record_key.empty()) return;
  InstanceKeys& own = instances[record_key];
  if (end.is_of_report && key.ends_with(kDrainSuffix)) {
    if (!own.drain && own.drain_stamp.time < end.stamp.time) own.drain_stamp = end.stamp;
    return;
  }
  std::optional<End>& known = own.end;
  const auto order = [](const End& each) { return std::pair(each.revision, each.is_of_report); };
  if (!known || order(*known) < order(end)) known = std::move(end);
}

bool InstanceStatus::IsOnHost(const std::string& host) const {
  return !host.empty() && (host == machine || host == record.host);
}

std::optional<InstanceStatus> JudgeInstance(const ServiceKeys& keys, const std::string& record_key,
                                            Strings& problems) {
  const auto found = keys.instances.find(record_key);
  if (found == keys.instances.end()) return std::nullopt;
  const InstanceKeys& own = found->second;
  const Facts facts = Decode(keys.domain, record_key, own, problems);
  if (!facts.address) return std::nullopt;
  const Report report = facts.report.value_or(facts.last_report.value_or(Report()));
  InstanceStatus status = {record_key, *facts.address};
  status.follows_drains = FollowsDrains(own, facts);
  status.machine = absl::AsciiStrToLower(
      report.machine.empty() && facts.drain ? facts.drain->machine : report.machine);
  if (facts.record) {
    const bool has_said_so = report.health == "healthy";
    status.state = State::kReady;
    status.since = has_said_so && report.since ? report.since : own.record_stamp.time;
    status.reason =
        Or(has_said_so ? report.reason : "",
           own.record->lease == 0 ? "it has a record without a lease" : "it is registered");
    if (facts.drain) status.reason = "it was drained, but its record has been written again";
  } else {
    if (facts.report) {
      JudgeReport(report, status);
      if (report.health == "healthy") status.since = std::max(status.since, own.drain_stamp.time);
    } else if (own.end) {
      JudgeEnd(*own.end, facts.last_report, status);
    } else {
      status.state = State::kExpired;
      status.reason = "its program does not run";
      status.is_running = status.is_expected = false;
    }
    if (own.expected && !status.is_running) {
      status.is_expected = true;
      absl::StrAppend(&status.reason, "; if it is retired, run: stele del ",
                      pki::ShellWord(own.expected->key));
    }
    const bool is_healthy = facts.report && report.health == "healthy";
    const auto host = std::ranges::find_if(
        keys.host_drains, [&status](const auto& each) { return status.IsOnHost(each.first); });
    if (facts.drain) {
      JudgeDrain(*facts.drain, own.drain_stamp.user, is_healthy, status);
    } else if (facts.report && report.drained && host != keys.host_drains.end()) {
      JudgeDrain(host->second, "", is_healthy, status);
    } else if (facts.report && report.drained && !keys.has_host_drains) {
      JudgeDrain({.of_host = status.machine}, "", is_healthy, status);
    }
  }
  status.reason = Printable(status.reason);
  return status;
}

std::vector<InstanceStatus> JudgeInstances(const ServiceKeys& keys, Strings& problems) {
  std::vector<InstanceStatus> instances;
  for (const auto& [key, own] : keys.instances) {
    if (auto status = JudgeInstance(keys, key, problems)) instances.push_back(*std::move(status));
  }
  std::ranges::stable_sort(instances, [](const InstanceStatus& a, const InstanceStatus& b) {
    return a.record.path < b.record.path;
  });
  return instances;
}

std::vector<InstanceStatus> Select(const std::vector<InstanceStatus>& instances,
                                   const Strings& path, const Strings& tags) {
  const bool is_place = std::ranges::any_of(
      instances, [&path](const InstanceStatus& each) { return each.record.IsAt(path); });
  std::vector<InstanceStatus> selected;
  for (const InstanceStatus& each : instances) {
    if ((is_place ? each.record.IsAt(path) : each.record.IsTaggedAs(path)) &&
        std::ranges::all_of(tags, std::bind_front(&ServiceRecord::HasTag, &each.record))) {
      selected.push_back(each);
    }
  }
  return selected;
}

std::string ServiceSummary::Text() const {
  return absl::StrJoin(counts, ", ", [](std::string* text, const auto& each) {
    absl::StrAppend(text, each.second, " ", NameOf(each.first));
  });
}

std::map<std::string, ServiceSummary> Summarize(const std::vector<InstanceStatus>& instances) {
  std::map<std::string, ServiceSummary> services;
  for (const InstanceStatus& each : instances) {
    ServiceSummary& summary = services[each.record.service()];
    ++summary.counts[each.state];
    summary.is_down =
        (summary.is_down || each.is_expected) && !summary.counts.contains(State::kReady);
  }
  return services;
}

}  // namespace stele::service
