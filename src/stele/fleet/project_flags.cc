#include "src/stele/fleet/project_flags.h"

#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/command/runner.h"
#include "src/fleet/compose/installation.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

std::string DefaultFile() {
  for (const char* name : {"compose.yml", "docker-compose.yaml", "docker-compose.yml"}) {
    if (access("compose.yaml", F_OK) != 0 && access(name, F_OK) == 0) return name;
  }
  return "compose.yaml";
}

}  // namespace

void ProjectFlags::Register(cli::FlagSet& flags) {
  flags.AddRepeated("file", &files_,
                    "Compose file, or - for stdin; later ones override (default compose.yaml)");
  flags.Shorthand('f');
  flags.Add("project-name", &options_.project,
            "Name of the project (default: its `name`, or its directory's)");
  flags.Shorthand('p');
  flags.Add("env-file", &options_.env_file, "Variables for substitution (default .env)");
}

void ProjectFlags::RegisterProfiles(cli::FlagSet& flags) {
  flags.Add("profile", &options_.profiles, "Also deploy the services of this profile");
}

ComposeOptions ProjectFlags::Options() const {
  ComposeOptions options = options_;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    options.environment.insert(
        std::pair<std::string, std::string>(absl::StrSplit(*variable, absl::MaxSplits('=', 1))));
  }
  const Strings files = files_.empty() ? FilesInEnvironment(options) : files_;
  options.path = files.empty() ? DefaultFile() : files.front();
  if (!files.empty()) options.later_paths.assign(files.begin() + 1, files.end());
  return options;
}

absl::Status ProjectFlags::CheckNoOverride() const {
  if (!files_.empty() || !FilesInEnvironment(Options()).empty()) return absl::OkStatus();
  for (const char* name : {"compose.override.yaml", "compose.override.yml",
                           "docker-compose.override.yaml", "docker-compose.override.yml"}) {
    if (access(name, F_OK) != 0) continue;
    return cli::Failure(cli::kExitBadArguments,
                        absl::StrCat("say whether to deploy ", name, ": give -f ", DefaultFile(),
                                     " to leave it out, or -f ", DefaultFile(), " -f ", name));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ProjectOfWorkingDirectory() {
  return ReadProjectName(ProjectFlags().Options());
}

absl::Status CheckProjectOfJobs(const FleetState& state, const Strings& jobs) {
  const absl::StatusOr<std::string> project = ProjectOfWorkingDirectory();
  if (!project.ok()) return absl::OkStatus();
  const Strings own_jobs = JobsOfProject(state, *project);
  const bool is_deployed =
      !own_jobs.empty() || std::ranges::any_of(state.volumes, [&](const auto& each) {
        return each.second.volume.project == *project;
      });
  for (const std::string& name : jobs) {
    const Job* job = JobNamed(state, name);
    if (!is_deployed || job == nullptr || IsAmong(name, own_jobs)) continue;
    const auto own = std::ranges::find(own_jobs, name, [&state](const std::string& each) {
      return JobNamed(state, each)->current.spec.container.service;
    });
    const std::string& other = job->current.spec.container.project;
    if (own == own_jobs.end()) {
      const absl::StatusOr<ComposeFile> file = ReadOutline(ProjectFlags().Options());
      if (other.empty() || !file.ok() || !file->services.contains(name)) continue;
    }
    const std::string text = absl::StrCat(
        "the job ", name, " is not of this directory's project ", *project, ", whose service ",
        name, own == own_jobs.end() ? " does not run" : " runs as " + *own);
    return cli::Failure(
        cli::kExitError,
        absl::StrCat(text, ". If you do mean the job ", name,
                     ", run the command in another directory",
                     other.empty() ? "" : ", or with COMPOSE_PROJECT_NAME=", other));
  }
  return absl::OkStatus();
}

}  // namespace stele::fleet
