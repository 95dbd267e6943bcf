#include "src/server/monitoring/health_checks.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "nlohmann/json.hpp"
#include "proto/rpc.pb.h"
#include "src/base/absl_view.h"

namespace stele::server {
namespace {

// Their places in kHealthChecks: all of "/readyz", or the one of "/readyz/non_learner".
std::vector<std::size_t> ChecksAt(std::string_view path) {
  std::vector<std::size_t> checks;
  for (std::size_t i = 0; i < kHealthChecks.size(); ++i) {
    const std::string root = absl::StrCat("/", ToAbsl(kHealthChecks[i].type));
    if (path == root || path == absl::StrCat(root, "/", ToAbsl(kHealthChecks[i].name))) {
      checks.push_back(i);
    }
  }
  return checks;
}

// All values of a parameter, which may be given again and again.
std::vector<std::string> ValuesOf(const std::string& query, absl::string_view parameter) {
  std::vector<std::string> values;
  for (const absl::string_view part : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<absl::string_view, absl::string_view> pair =
        absl::StrSplit(part, absl::MaxSplits('=', 1));
    if (pair.first == parameter) values.emplace_back(pair.second);
  }
  return values;
}

bool Contains(const std::vector<std::string>& values, std::string_view value) {
  return std::find(values.begin(), values.end(), value) != values.end();
}

HttpResponse Json(const std::string& reason) {
  HttpResponse response;
  response.status = reason.empty() ? 200 : 503;
  response.content_type = "application/json";
  response.body = nlohmann::ordered_json{
      {"health", reason.empty() ? "true" : "false"},
      {"reason",
       reason}}.dump();
  return response;
}

HttpResponse Text(int status, std::string body) {
  HttpResponse response;
  response.status = status;
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  response.body = std::move(body);
  return response;
}

// The checks of one question and what has come of them.
struct Round {
  std::vector<std::size_t> checks;   // in kHealthChecks
  std::vector<std::string> reasons;  // of checks; each written once, by whoever answers the check
  std::atomic<std::size_t> left;
  bool verbose = false;
  HttpRespond respond;
};

HttpResponse Conclude(const Round& round) {
  std::string lines;
  bool well = true;
  for (std::size_t i = 0; i < round.checks.size(); ++i) {
    const std::string& reason = round.reasons[i];
    well = well && reason.empty();
    absl::StrAppend(&lines, reason.empty() ? "[+]" : "[-]",
                    ToAbsl(kHealthChecks[round.checks[i]].name),
                    reason.empty() ? " ok" : " failed: ", reason, "\n");
  }
  if (!well) return Text(503, lines + "\n");
  return Text(200, (round.verbose ? lines : "") + "ok\n");
}

}  // namespace

HealthChecks::HealthChecks(const NodeFacts* facts, Reader* reader)
    : facts_(facts), reader_(reader) {}

bool HealthChecks::Serves(const std::string& path) {
  return path == "/health" || !ChecksAt(path).empty();
}

void HealthChecks::Answer(const HttpRequest& request, HttpRespond respond) {
  HttpRespond counted = [this, respond = std::move(respond)](HttpResponse response) {
    (response.status == 200 ? meters_.succeeded : meters_.failed).AddFromAny();
    respond(std::move(response));
  };
  if (request.path == "/health") return Health(request, counted);

  const std::vector<std::string> excluded = ValuesOf(request.query, "exclude");
  const std::vector<std::string> allowed = ValuesOf(request.query, "allowlist");
  if (!excluded.empty() && !allowed.empty()) {
    return counted(Text(503, "exclude and allowlist cannot be combined\n"));
  }
  auto round = std::make_shared<Round>();
  const bool is_one = request.path.rfind('/') != 0;
  for (const std::size_t check : ChecksAt(request.path)) {
    const std::string_view name = kHealthChecks[check].name;
    const bool wanted = !Contains(excluded, name) && (allowed.empty() || Contains(allowed, name));
    if (is_one || wanted) round->checks.push_back(check);
  }
  round->reasons.resize(round->checks.size());
  round->left = round->checks.size();
  round->verbose = !ValuesOf(request.query, "verbose").empty();
  round->respond = std::move(counted);
  if (round->checks.empty()) return round->respond(Conclude(*round));
  for (std::size_t i = 0; i < round->checks.size(); ++i) {
    HealthMeters::Check* meter = &meters_.checks[round->checks[i]];
    RunCheck(kHealthChecks[round->checks[i]].name, [round, i, meter](const std::string& reason) {
      (reason.empty() ? meter->succeeded : meter->failed).AddFromAny();
      meter->well = reason.empty();
      round->reasons[i] = reason;
      if (--round->left == 0) round->respond(Conclude(*round));
    });
  }
}

// The first alarm that the question does not leave out; empty: none.
std::string HealthChecks::AlarmReason(const std::vector<std::string>& excluded) const {
  for (const etcdserverpb::AlarmMember& alarm : reader_->Serializable()->Alarms()) {
    const std::string& name = etcdserverpb::AlarmType_Name(alarm.alarm());
    if (Contains(excluded, name)) continue;
    return "ALARM " + (name.empty() ? "UNKNOWN" : name);
  }
  // Full disks have the effect of that alarm.
  const bool lacks_space = facts_->service().writes == Writes::kLackSpace;
  return lacks_space && !Contains(excluded, "NOSPACE") ? "ALARM NOSPACE" : "";
}

std::string HealthChecks::NotReadyReason() const {
  const ServiceState state = facts_->service();
  const Outage cause = state.not_ready;
  if (state.is_ready() && state.writes == Writes::kStall) {
    return "stele: no majority stores the writes";
  }
  // etcd's own words describe these two.
  const bool needs_leader = cause == Outage::kNoLeader || cause == Outage::kBehind;
  if (state.is_ready() || (needs_leader && !facts_->has_leader())) return "";
  return absl::StrCat("stele: ", OutageText(cause));
}

void HealthChecks::Health(const HttpRequest& request, const HttpRespond& respond) {
  const std::string alarm = AlarmReason(ValuesOf(request.query, "exclude"));
  if (!alarm.empty()) return respond(Json(alarm));
  if (Contains(ValuesOf(request.query, "serializable"), "true")) return respond(Json(""));
  const std::string cause = NotReadyReason();
  if (!cause.empty()) return respond(Json("RANGE ERROR:" + cause));
  if (!facts_->has_leader()) return respond(Json("RAFT NO LEADER"));
  reader_->Linearizable([respond](const absl::StatusOr<Reader::View>& view) {
    respond(Json(view.ok() ? "" : "RANGE ERROR:" + std::string(view.status().message())));
  });
}

void HealthChecks::RunCheck(std::string_view name, Verdict verdict) {
  if (name == "data_corruption") {
    const std::string alarm = AlarmReason({"NOSPACE"});
    return verdict(alarm.empty() ? "" : "alarm activated: CORRUPT");
  }
  if (name == "non_learner") return verdict(facts_->is_learner() ? "this is a learner" : "");
  if (name == "linearizable_read") {
    const std::string cause = NotReadyReason();
    if (!cause.empty()) return verdict("range error: " + cause);
    // A member that has not yet found the others would never answer.
    if (!facts_->has_leader()) return verdict("range error: etcdserver: no leader");
    return reader_->Linearizable(
        [verdict = std::move(verdict)](const absl::StatusOr<Reader::View>& view) {
          verdict(view.ok() ? "" : absl::StrCat("range error: ", view.status().message()));
        });
  }
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_limit(1);
  request.set_serializable(true);
  request.set_keys_only(true);
  etcdserverpb::RangeResponse response;
  const absl::Status status = reader_->Serializable()->Range(request, &response);
  verdict(status.ok() ? "" : absl::StrCat("range error: ", status.message()));
}

}  // namespace stele::server
