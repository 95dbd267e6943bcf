#include "src/fleet/daemon/host_chores.h"

#include <fcntl.h>
#include <unistd.h>

#include <map>

#include "absl/time/clock.h"
#include "src/base/descriptor.h"
#include "src/command/system/program.h"
#include "src/fleet/model/program_versions.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

Strings UntestedPrograms(const DockerApi& engine) {
  Strings found;
  if (const absl::StatusOr<Json> about = engine.Call({.url = "/version"});
      about.ok() && about->is_object()) {
    const bool is_podman = TextAt(*about, "/Components/0/Name").starts_with("Podman");
    found.push_back(UntestedVersion(is_podman ? "podman" : "docker", TextAt(*about, "/Version")));
  }
  for (const auto& [program, flag] : StringMap{
           {"haproxy", "-v"}, {"lego", "--version"}, {"nft", "--version"}, {"restic", "version"}}) {
    if (!IsInstalled(program)) continue;
    found.push_back(
        UntestedVersion(program, RunProgram({program, flag}, absl::Seconds(30)).value_or("")));
  }
  std::erase(found, "");
  return found;
}

}  // namespace

void KeepSurveyingHost(const TransferContext& context, const BlobStore& blobs) {
  constexpr absl::Duration kInterval = absl::Seconds(10);
  constexpr int64_t kRoundsPerVersionCheck = 60;
  Strings untested;
  for (int64_t round = 0;; ++round, absl::SleepFor(kInterval)) {
    if (round % kRoundsPerVersionCheck == 0) {
      const Strings before = std::exchange(untested, UntestedPrograms(context.docker.api()));
      for (const std::string& each : untested) {
        if (!IsAmong(each, before)) context.warn("this host has " + each);
      }
    }
    // Without the figures, which would change the host's record all the time.
    const bool is_full = absl::IsResourceExhausted(blobs.CheckRoom(0));
    context.WithAgent([&](Agent& agent) {
      agent.SetUntested(untested);
      agent.SetImageProblem(is_full ? "the disk of " + context.state_directory + " is too full"
                                    : "");
    });
  }
}

void KeepFilesSynced(const std::vector<std::filesystem::path>& files) {
  for (std::map<std::filesystem::path, std::filesystem::file_time_type> synced;;
       absl::SleepFor(absl::Seconds(1))) {
    for (const std::filesystem::path& file : files) {
      std::error_code error;
      const auto written = std::filesystem::last_write_time(file, error);
      if (error || std::exchange(synced[file], written) == written) continue;
      for (const std::filesystem::path& path : {file, file.parent_path()}) {
        fsync(Descriptor(open(path.c_str(), O_RDONLY | O_CLOEXEC)).get());
      }
    }
  }
}

}  // namespace stele::fleet
