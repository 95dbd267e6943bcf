// Reads a Compose file as job requests. docs/fleet/fleet_reference.md lists the supported keys.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

struct ComposeOptions {
  std::string path;            // "-" is the standard input
  std::string env_file = {};   // empty: `.env` beside the file, if there is one
  StringMap environment = {};  // the process's, which wins over `.env`
  Strings profiles = {};       // empty: those in COMPOSE_PROFILES
  Strings later_paths = {};    // files that are laid over the first
  std::string project = {};    // empty: COMPOSE_PROJECT_NAME, `name`, or the directory's name
  bool builds = false;         // `build` is read only then
};

struct ImageBuild {
  std::string image;
  std::string context;          // an absolute path, or a URL
  std::string dockerfile;       // empty: the builder's default
  std::string dockerfile_text;  // in place of a file
  Strings flags;                // those that docker, podman and buildah have in common
  Strings variables;            // NAME=value, for secrets
  StringMap service_contexts;   // the services whose images it takes, by the name of the context

  bool operator==(const ImageBuild&) const = default;
};

struct ComposeFile {
  // Valid, and in the order of the file. They are not ready to be stored: see installation.h.
  std::vector<JobRequest> jobs;
  Strings warnings;
  std::string project = {};
  std::set<std::string> services = {};  // also those whose profile is not active
  // The relative paths that cannot be sent with a job, by the volume that they are imported into.
  StringMap imports = {};
  // The service and the target of each mount that shows a path below another one.
  std::set<std::pair<std::string, std::string>> nested = {};
  std::vector<ImageBuild> builds = {};
  // Without ComposeOptions::builds: the services that have `build`, and whether each has `image`.
  std::map<std::string, bool> unbuilt = {};
};

// The message of a failure has one line for each error. Errors and warnings start with
// `FILE:LINE: ` and are safe to print.
absl::StatusOr<ComposeFile> ReadCompose(const ComposeOptions& options);

// Only the names of the project and of its services. Variables need not be set.
absl::StatusOr<ComposeFile> ReadOutline(ComposeOptions options);

// The files that COMPOSE_FILE names, in the environment or in the env file.
Strings FilesInEnvironment(const ComposeOptions& options);
absl::StatusOr<std::string> ReadProjectName(const ComposeOptions& options);

}  // namespace stele::fleet
