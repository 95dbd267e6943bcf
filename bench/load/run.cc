#include "bench/load/run.h"

#include <sys/resource.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

#include "bench/load/crew.h"
#include "bench/load/endpoint.h"
#include "bench/load/fan_out.h"
#include "bench/load/kube_run.h"
#include "bench/load/leader.h"
#include "bench/load/monotonic_clock.h"
#include "bench/load/nodes_run.h"
#include "bench/load/preparation.h"
#include "src/raft/check.h"

namespace stele::load {
namespace {

absl::StatusOr<std::vector<Endpoint>> EndpointsToLoad(const Options& options) {
  std::vector<Endpoint> endpoints;
  for (const std::string& text : options.endpoints) {
    absl::StatusOr<Endpoint> endpoint = ResolveEndpoint(text, options.tls);
    if (!endpoint.ok()) return endpoint.status();
    endpoints.push_back(*std::move(endpoint));
  }
  if (!options.target_leader) return endpoints;
  absl::StatusOr<Endpoint> leader = FindLeader(endpoints, options.timeout);
  if (!leader.ok()) return leader.status();
  return std::vector<Endpoint>{*std::move(leader)};
}

}  // namespace

CpuTime OwnCpu() {
  rusage usage = {};
  STELE_CHECK(::getrusage(RUSAGE_SELF, &usage) == 0);
  return {.user = absl::DurationFromTimeval(usage.ru_utime),
          .system = absl::DurationFromTimeval(usage.ru_stime)};
}

absl::Duration CpuOf(const std::vector<int>& pids) {
  absl::Duration sum;
  for (const int pid : pids) {
    clockid_t clock = {};
    timespec cpu = {};
    const bool found = ::clock_getcpuclockid(pid, &clock) == 0 && ::clock_gettime(clock, &cpu) == 0;
    if (found) sum += absl::DurationFromTimespec(cpu);
  }
  return sum;
}

ThreadCpu CpuOfThreads(const std::vector<int>& pids, const ThreadCpu& before) {
  ThreadCpu used;
  for (const int pid : pids) {
    std::error_code has_ended;
    for (const auto& thread :
         std::filesystem::directory_iterator("/proc/" + std::to_string(pid) + "/task", has_ended)) {
      std::string name;
      std::int64_t nanoseconds = 0;
      std::getline(std::ifstream(thread.path() / "comm"), name);
      if (!(std::ifstream(thread.path() / "schedstat") >> nanoseconds)) continue;
      used[{name, thread.path().filename()}] = absl::Nanoseconds(nanoseconds);
    }
  }
  for (auto& [thread, time] : used) {
    if (before.contains(thread)) time -= before.at(thread);
  }
  return used;
}

std::uint64_t RunResult::succeeded() const {
  std::uint64_t sum = 0;
  for (const OperationResult& operation : operations) {
    if (operation.counts) sum += operation.latency.count();
  }
  return sum;
}

absl::StatusOr<RunResult> Run(const Options& options, const std::atomic<bool>& stop,
                              const OnProgress& on_progress) {
  const absl::StatusOr<std::vector<Endpoint>> endpoints = EndpointsToLoad(options);
  if (!endpoints.ok()) return endpoints.status();
  if (options.workload == kKubeWorkload) {
    absl::StatusOr<RunResult> result = RunKube(options, endpoints->front(), stop, on_progress);
    if (result.ok()) result->endpoints = {endpoints->front().authority};
    return result;
  }
  if (options.workload == kNodesWorkload) {
    absl::StatusOr<RunResult> result = RunNodes(options, *endpoints, stop, on_progress);
    if (!result.ok()) return result;
    for (const Endpoint& endpoint : *endpoints) result->endpoints.push_back(endpoint.authority);
    return result;
  }
  const std::int64_t begin_ns = MonotonicNs();
  const absl::StatusOr<Preparation> prepared = Prepare(options, *endpoints, stop, on_progress);
  if (!prepared.ok()) return prepared.status();
  const std::int64_t prepared_ns = MonotonicNs();
  absl::StatusOr<RunResult> result =
      options.workload == FanOut::kName
          ? RunFanOut(options, *endpoints, stop, on_progress)
          : RunWorkers(options, *prepared, *endpoints, stop, on_progress);
  if (!result.ok()) return result;
  result->preparation += absl::Nanoseconds(prepared_ns - begin_ns);
  for (const Endpoint& endpoint : *endpoints) result->endpoints.push_back(endpoint.authority);
  return result;
}

}  // namespace stele::load
