#include "src/stele/fleet/events.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/release.h"

namespace stele::fleet {
namespace {

// Each News returns an empty string for a change that is of no interest.
template <typename Record, typename Decode>
std::string NewsOf(const std::optional<std::string>& before,
                   const std::optional<std::string>& after, const Decode& decode,
                   const char* deletion, std::string (*news)(const Record*, const Record&)) {
  if (!after) return deletion;
  const absl::StatusOr<Record> now = decode(*after);
  const absl::StatusOr<Record> then = decode(before.value_or(""));
  if (!now.ok()) return absl::StrCat("has a malformed record: ", now.status().message());
  return news(then.ok() ? &*then : nullptr, *now);
}

std::string JobNews(const Job* before, const Job& job) {
  const std::string version = absl::StrCat("version ", job.current.number);
  if (before == nullptr || job.last_version != before->last_version) {
    return absl::StrCat(version, " deployed, with ", job.current.spec.container.image);
  }
  if (job.rollout == Job::Rollout::kRolledBack && job.current.number != before->current.number) {
    return absl::StrCat("returns to ", version, ": ", job.reason);
  }
  if (job.rollout != before->rollout) {
    return job.rollout == Job::Rollout::kPaused ? "paused: " + job.reason : version + " rolled out";
  }
  if (job.run_at != before->run_at) return "a run is due";
  if (job.count == before->count && job.temporary == before->temporary) return "";
  return absl::StrCat("scaled to ", job.temporary ? job.temporary->count : job.count);
}

std::string ReleaseNews(const Release* before, const Release& release) {
  if (before == nullptr || before->number != release.number || before->state != release.state) {
    return Headline(release);
  }
  Strings news;
  for (const ReleaseStep& step : release.steps) {
    const ReleaseStep* former = before->StepOf(step.job);
    if (former == nullptr || former->state == step.state) continue;
    news.push_back(
        step.job + " " +
        (step.removes && step.state == ReleaseStep::State::kDone ? "stopped" : NameOf(step.state)));
  }
  return news.empty() ? ""
                      : absl::StrCat("release ", release.number, ": ", absl::StrJoin(news, ", "));
}

std::string HostNews(const Host* before, const Host& host) {
  if (before == nullptr || before->since != host.since) return "up";
  if (host.problem != before->problem) {
    return host.problem.empty() ? "its engine is back" : host.problem;
  }
  const bool has_lost_network =
      !host.network_problem.empty() && host.network_problem != before->network_problem;
  return has_lost_network ? "has no container network: " + host.network_problem : "";
}

std::string DrainNews(const Drain* /*before*/, const Drain& drain) {
  return drain.reason.empty() ? "drained" : "drained: " + drain.reason;
}

std::string AssignmentNews(const Assignment* before, const Assignment& assignment) {
  if (assignment.stop) return before != nullptr && before->stop ? "" : "told to stop";
  return before == nullptr
             ? absl::StrCat("placed on ", assignment.host, ", version ", assignment.version)
             : "";
}

std::string StatusNews(const InstanceStatus* before, const InstanceStatus& status) {
  using State = InstanceStatus::State;
  if (status.state == State::kStarting || status.state == State::kStopping ||
      (before != nullptr && before->state == status.state && status.failures <= before->failures)) {
    return "";
  }
  const bool has_cause = !status.message.empty() && status.state != State::kReady;
  return NameOf(status.state) + (has_cause ? ": " + status.message : "");
}

std::string VolumeNews(const Volume* before, const Volume& volume) {
  if (before == nullptr) return "is on " + volume.host;
  if (volume.released == before->released) return "";
  return (volume.released ? "released on " : "in use again on ") + volume.host;
}

}  // namespace

std::optional<Event> EventOf(const std::string& key, const std::optional<std::string>& before,
                             const std::optional<std::string>& after) {
  if (!key.starts_with(kRoot)) return std::nullopt;
  const Strings path = absl::StrSplit(key.substr(sizeof(kRoot) - 1), '/');
  if (path.size() < 2) return std::nullopt;
  const std::string& first = path[1];
  const std::string& last = path.back();
  Event event;
  if (key == JobKey(last)) {
    const auto decode = [&](const std::string& text) { return DecodeJob(last, text); };
    event = {"job", last, NewsOf(before, after, decode, "stopped", JobNews), last};
  } else if (key == ReleaseKey(first)) {
    event = {"project", first, NewsOf(before, after, DecodeRelease, "stopped", ReleaseNews)};
  } else if (key == HostKey(first)) {
    const auto decode = [&](const std::string& text) { return DecodeHost(first, text); };
    event = {"host", first, NewsOf(before, after, decode, "down", HostNews)};
  } else if (key == DrainKey(last)) {
    event = {"host", last, NewsOf(before, after, DecodeDrain, "takes instances again", DrainNews)};
  } else if (key == AssignmentKey(first, last)) {
    const auto decode = [&](const std::string& text) {
      return DecodeAssignment(first, last, text);
    };
    event = {"instance", last, NewsOf(before, after, decode, "removed", AssignmentNews),
             JobOfInstance(last)};
  } else if (key == StatusKey(first, last)) {
    event = {"instance", last, NewsOf(before, after, DecodeStatus, "", StatusNews),
             JobOfInstance(last)};
  } else if (key == VolumeKey(first, last)) {
    const auto decode = [&](const std::string& text) { return DecodeVolume(first, last, text); };
    event = {"volume", last,
             NewsOf(before, after, decode, ("removed from " + first).c_str(), VolumeNews)};
  }
  return event.text.empty() ? std::nullopt : std::optional(event);
}

}  // namespace stele::fleet
