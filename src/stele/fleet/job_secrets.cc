#include "src/stele/fleet/job_secrets.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/command/terminal.h"
#include "src/stele/values/secrets.h"

namespace stele::fleet {
namespace {

using values::Tree;

// A shorter value would be found in words that have nothing to do with it.
constexpr size_t kShortestSearched = 6;

// Gets a value, and the same with the secrets masked that its name or its neighbours reveal.
using OnValue = std::function<void(std::string& value, const std::string& masked)>;

void VisitValues(Strings& words, const OnValue& on_value) {
  Tree list = {Tree::Kind::kList};
  for (const std::string& word : words) list.children.push_back({Tree::Kind::kString, "", word});
  values::MaskTree(&list, /*is_secret=*/false);
  for (size_t i = 0; i < words.size(); ++i) on_value(words[i], list.children[i].text);
}

void VisitValues(StringMap& settings, const OnValue& on_value) {
  for (auto& [name, value] : settings) {
    Tree map = {.children = {{Tree::Kind::kString, name, value}}};
    values::MaskTree(&map, /*is_secret=*/false);
    on_value(value, map.children[0].text);
  }
}

void VisitValues(JobSpec& spec, const OnValue& on_value) {
  ContainerSpec& container = spec.container;
  VisitValues(container.environment, on_value);
  VisitValues(container.labels, on_value);
  VisitValues(container.options.log_options, on_value);
  for (Mount& mount : container.mounts) VisitValues(mount.driver_options, on_value);
  if (container.entrypoint) VisitValues(*container.entrypoint, on_value);
  VisitValues(container.command, on_value);
  VisitValues(container.health.command, on_value);
  if (spec.backup) VisitValues(spec.backup->dump, on_value);
}

// The part of `line` from the first mask in `masked` to the last.
std::string HiddenPart(const std::string& line, const std::string& masked) {
  const size_t start = masked.find(values::kMask);
  if (line == masked || start == std::string::npos) return "";
  const size_t tail = masked.size() - masked.rfind(values::kMask) - (sizeof(values::kMask) - 1);
  return start + tail < line.size() ? line.substr(start, line.size() - start - tail) : "";
}

// The agents end a message with a program's output.
std::string WithoutOutput(std::string text) {
  for (const char* cause : {"exit code ", "the dump failed"}) {
    const size_t colon = text.find(": ", text.find(cause));
    if (colon != std::string::npos) text = text.substr(0, colon + 2) + values::kMask;
  }
  return text;
}

}  // namespace

ShownValues ShownValuesFor(bool shows_secrets) {
  if (shows_secrets) return ShownValues::kAll;
  return cli::IsPersonLooking(false) ? ShownValues::kMasked : ShownValues::kNone;
}

JobSpec ShownSpec(JobSpec spec, ShownValues shown) {
  for (FileSet& set : spec.container.files) {
    for (File& file : set.files) file.data.clear();
  }
  if (shown == ShownValues::kAll) return spec;
  // Compose may have put the value of a secret variable into a command.
  JobSecrets secrets;
  secrets.Add({"", {.spec = spec}});
  VisitValues(spec, [&](std::string& value, const std::string& masked) {
    value = shown == ShownValues::kNone ? values::kMask : secrets.Masked(masked, shown);
  });
  return spec;
}

void JobSecrets::AddSpec(const std::string& job, JobSpec spec) {
  const auto is_searched = [&](const std::string& value) {
    // A mask in place of a name that everybody knows would give the password away.
    const bool is_public =
        absl::StrContains(job, value) || absl::StrContains(spec.container.image, value);
    return value.size() >= kShortestSearched && !is_public;
  };
  VisitValues(spec, [&](std::string& value, const std::string& masked) {
    const Strings lines = absl::StrSplit(value, '\n');
    Strings masked_lines = absl::StrSplit(masked, '\n');
    masked_lines.resize(lines.size(), values::kMask);
    for (size_t i = 0; i < lines.size(); ++i) {
      const std::string secret = HiddenPart(lines[i], masked_lines[i]);
      if (is_searched(secret)) secrets_.insert(secret);
      if (is_searched(lines[i])) values_.insert(lines[i]);
    }
  });
}

void JobSecrets::Add(const Job& job) {
  AddSpec(job.name, job.current.spec);
  if (job.previous) AddSpec(job.name, job.previous->spec);
}

JobSecrets JobSecrets::OfJob(const FleetState& state, const std::string& job) {
  JobSecrets secrets;
  if (const Job* stored = JobNamed(state, job)) secrets.Add(*stored);
  std::set<int64_t> versions;
  for (auto each = state.instances.lower_bound({job + "-", ""});
       each != state.instances.end() && each->first.first.starts_with(job + "-"); ++each) {
    const std::optional<Assignment>& assignment = each->second.assignment;
    if (assignment && assignment->job == job && versions.insert(assignment->version).second) {
      secrets.AddSpec(job, {assignment->container});
    }
  }
  return secrets;
}

JobSecrets JobSecrets::OfProject(const FleetState& state, const std::string& project) {
  JobSecrets secrets;
  for (const std::string& job : JobsOfProject(state, project)) secrets.Add(*JobNamed(state, job));
  if (const StoredProject* stored = ProjectNamed(state, project)) {
    for (const auto& [id, saved] : stored->saved) {
      if (saved.job) secrets.Add(*saved.job);
    }
  }
  return secrets;
}

std::string JobSecrets::Masked(const std::string& text, ShownValues shown) const {
  if (shown == ShownValues::kAll) return text;
  std::vector<std::pair<absl::string_view, absl::string_view>> replacements;
  for (const std::string& value : secrets_) replacements.emplace_back(value, values::kMask);
  if (shown == ShownValues::kMasked) return absl::StrReplaceAll(text, replacements);
  for (const std::string& value : values_) replacements.emplace_back(value, values::kMask);
  return absl::StrReplaceAll(WithoutOutput(text), replacements);
}

void MaskMessages(FleetState& state, ShownValues shown) {
  std::map<std::string, JobSecrets> by_job;
  const auto mask = [&](const std::string& job, std::string& message) {
    if (message.empty()) return;
    if (!by_job.contains(job)) by_job[job] = JobSecrets::OfJob(state, job);
    message = by_job[job].Masked(message, shown);
  };
  for (auto& [name, instance] : state.instances) {
    if (instance.status) mask(JobOfInstance(name.first), instance.status->message);
  }
  for (auto& [name, stored] : state.jobs) {
    if (stored.job) mask(name, stored.job->reason);
  }
  for (auto& [name, stored] : state.volumes) {
    mask(stored.volume.backup_job, stored.volume.backup_problem);
  }
  for (auto& [name, project] : state.projects) {
    if (!project.release || project.release->reason.empty()) continue;
    project.release->reason =
        JobSecrets::OfProject(state, name).Masked(project.release->reason, shown);
  }
}

}  // namespace stele::fleet
