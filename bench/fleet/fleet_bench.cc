// stele_fleet_bench ENDPOINT AGENTS INSTANCES...: how fast jobs are placed. Each agent is the real
// one, with a connection of its own to a real store; only its containers are imaginary. Prints one
// line of JSON for each job. docs/internals/fleet.md has the figures.
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <deque>
#include <map>
#include <set>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/client/boot_time.h"
#include "src/client/client.h"
#include "src/fleet/agent/agent.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/runtime/client_store.h"

namespace stele::fleet {
namespace {

[[noreturn]] void Die(const std::string& message) {
  std::fprintf(stderr, "stele_fleet_bench: %s\n", message.c_str());
  _exit(1);
}

std::unique_ptr<client::Client> Connect(const std::string& endpoint) {
  client::ClientOptions options;
  options.endpoints = {endpoint};
  options.call_timeout = options.dial_timeout = absl::Seconds(30);
  auto made = client::Client::Create(options);
  if (!made.ok()) Die(made.status().ToString());
  return *std::move(made);
}

// An agent whose containers start at once. It steps after each of its own callbacks, so that many
// agents can share a thread.
class BenchHost final : public Store, public Engine, public Machine {
 public:
  BenchHost(const std::string& endpoint, int64_t number, EventLoop& loop, Workers& workers,
            std::set<std::pair<Uptime, BenchHost*>>& timers)
      : client_(Connect(endpoint)),
        loop_(loop),
        timers_(timers),
        store_(*client_, loop, workers, absl::Seconds(30), [](const std::string&) {}),
        agent_({Host{.name = absl::StrCat("host", number),
                     .address = absl::StrCat("10.1.", number / 256, ".", number % 256),
                     .capacity = {int64_t{1} << 40, 4'000'000}}},
               *this, *this, *this) {
    StepAt(absl::ZeroDuration());
  }

  void Step() { StepAt(agent_.Step()); }

  void Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) override {
    store_.Grant(ttl_seconds, ThenStep(done));
  }
  void Renew(int64_t lease, std::function<void(absl::Status)> done) override {
    store_.Renew(lease, ThenStep(done));
  }
  void Commit(Transaction transaction, std::function<void(absl::StatusOr<Outcome>)> done) override {
    store_.Commit(std::move(transaction), ThenStep(done));
  }
  std::unique_ptr<Subscription> Follow(std::string prefix,
                                       std::function<void(Changes)> on_changes) override {
    return store_.Follow(std::move(prefix), ThenStep(on_changes));
  }

  void List(std::function<void(absl::StatusOr<std::vector<Container>>)> done) override {
    std::vector<Container> all;
    for (const auto& [id, container] : containers_) all.push_back(container);
    Answer(done, all);
  }
  void Pull(const Assignment& /*assignment*/,
            std::function<void(absl::StatusOr<Image>)> done) override {
    Answer(done, Image());
  }
  void Run(const Assignment& assignment,
           std::function<void(absl::StatusOr<Container>)> done) override {
    Answer(done, containers_[assignment.id] = {assignment.id,
                                               Container::State::kRunning,
                                               0,
                                               {{8000, 30'000 + std::ssize(containers_)}}});
  }
  void Stop(const std::string& instance, absl::Duration grace, Done done) override {
    Remove(instance, grace, false, done);
  }
  void Remove(const std::string& instance, absl::Duration /*grace*/, bool /*keeps_output*/,
              Done done) override {
    containers_.erase(instance);
    Answer(done, absl::OkStatus());
  }
  void ListVolumes(std::function<void(absl::StatusOr<LocalVolumes>)> done) override {
    Answer(done, LocalVolumes());
  }
  void LabelVolume(const Volume& /*record*/, Done done) override { Answer(done, absl::OkStatus()); }
  void SaveMark(const SavedMark& /*mark*/, Done done) override { Answer(done, absl::OkStatus()); }
  void RemoveVolume(const std::string& /*name*/, Done done) override {
    Answer(done, absl::OkStatus());
  }
  void Check(const ContainerSpec& /*spec*/, const Container& /*container*/, Done done) override {
    Answer(done, absl::OkStatus());
  }

  Tick Now() override { return {absl::Now(), client::BootTime()}; }
  absl::Status SetDeadline(const std::string& /*instance*/, Uptime /*deadline*/) override {
    return absl::UnimplementedError("the benchmark has no exclusive jobs");
  }
  void RemoveDeadline(const std::string& /*instance*/) override {}
  void SaveAssignments(const std::vector<Assignment>& /*assignments*/) override {}
  std::vector<Assignment> LoadAssignments() override { return {}; }
  SavedMark LoadMark() override { return {}; }
  void SetInterrupted(const std::string& /*instance*/, bool /*is_interrupted*/) override {}
  bool WasInterrupted(const std::string& /*instance*/) override { return false; }
  void Info(const std::string& /*message*/) override {}
  // A lost lease or a failed transaction would spoil the measurement.
  void Warn(const std::string& message) override { Die(message); }

 private:
  void StepAt(Uptime time) {
    timers_.erase({step_at_, this});
    step_at_ = time;
    timers_.emplace(time, this);
  }

  template <typename Result>
  std::function<void(Result)> ThenStep(std::function<void(Result)> callback) {
    return [this, callback = std::move(callback)](Result result) {
      callback(std::move(result));
      StepAt(absl::ZeroDuration());
    };
  }

  template <typename Callback, typename Result>
  void Answer(const Callback& done, Result result) {
    loop_.Post([done = ThenStep(done), result = std::move(result)] { done(result); });
  }

  const std::unique_ptr<client::Client> client_;
  EventLoop& loop_;
  std::set<std::pair<Uptime, BenchHost*>>& timers_;
  Uptime step_at_ = kNever;
  std::map<std::string, Container> containers_;
  ClientStore store_;
  Agent agent_;
};

// Runs the hosts from `first` to before `end` on a new thread, for the rest of the process.
pthread_t StartHosts(const std::string& endpoint, int64_t first, int64_t end, int niceness) {
  std::thread thread([=] {
    // On Linux this holds for the calling thread, and for those that it starts.
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness);
    EventLoop loop;
    Workers workers(32);
    std::set<std::pair<Uptime, BenchHost*>> timers;
    std::deque<BenchHost> hosts;
    int64_t next = first;
    loop.Run([&] {
      // One at a time, so that the first ones can renew their leases meanwhile.
      if (next < end) hosts.emplace_back(endpoint, next++, loop, workers, timers);
      const Uptime now = client::BootTime();
      while (timers.begin()->first <= now) timers.begin()->second->Step();
      return next < end ? now : timers.begin()->first;
    });
  });
  const pthread_t handle = thread.native_handle();
  thread.detach();
  return handle;
}

double CpuSeconds(pthread_t thread) {
  clockid_t clock = 0;
  timespec time = {};
  pthread_getcpuclockid(thread, &clock);
  clock_gettime(clock, &time);
  return absl::ToDoubleSeconds(absl::DurationFromTimespec(time));
}

int64_t CountOf(client::Client& store, const std::string& prefix) {
  const auto response = store.Get(client::KeyRange::Prefix(prefix), {.count_only = true});
  if (!response.ok()) Die(response.status().ToString());
  return response->count();
}

void WaitUntil(const std::function<bool()>& condition, absl::Duration pause) {
  for (const client::TimeLimit limit(absl::Minutes(3)); !condition(); absl::SleepFor(pause)) {
    if (limit.IsOver()) Die("timed out");
  }
}

Json Measure(client::Client& store, pthread_t scheduler, int64_t agents, int64_t instances) {
  const auto assigned = [&] { return CountOf(store, kHostsPrefix); };
  const auto listed = [&] { return CountOf(store, ServicePrefix(kDefaultDomain)); };
  // Counts the assignments as they are written. Polling would slow the store down.
  std::atomic<int64_t> placed = 0;
  std::atomic<bool> is_following = false;
  const auto follower = FollowPrefix(
      store, kHostsPrefix,
      [&](const Changes& changes) {
        is_following = true;
        for (const Entry& entry : changes.entries) {
          placed += entry.version == 1 && entry.key.find("/instances/") != std::string::npos;
        }
      },
      [](const absl::Status& error) { Die(error.ToString()); });
  WaitUntil([&] { return is_following.load(); }, absl::Milliseconds(10));
  const JobRequest request = {
      "web", {{.image = "web:1", .ports = {{8000}}, .limits = {64 << 20, 200}}}, instances};
  const double cpu_before = CpuSeconds(scheduler);
  const Uptime start = client::BootTime();
  const auto elapsed = [start] { return absl::ToDoubleSeconds(client::BootTime() - start); };
  if (!store.Put(JobKey("web"), Encode(Deploy({}, request, absl::Now()))).ok()) Die("cannot put");
  WaitUntil([&] { return placed >= instances; }, absl::Milliseconds(2));
  Json result = {{"agents", agents}, {"instances", instances}, {"placed_s", elapsed()}};
  WaitUntil([&] { return listed() == instances; }, absl::Milliseconds(100));
  result["in_discovery_s"] = elapsed();
  result["scheduler_cpu_s"] = CpuSeconds(scheduler) - cpu_before;
  if (placed != instances) Die("an instance was placed twice");
  if (!store.Delete(JobKey("web")).ok()) Die("cannot delete");
  WaitUntil([&] { return CountOf(store, kStatusPrefix) == 0 && assigned() <= 3 * agents; },
            absl::Milliseconds(500));
  return result;
}

void Main(const Strings& arguments) {
  std::vector<int64_t> numbers;
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (!absl::SimpleAtoi(arguments[i], &numbers.emplace_back())) numbers.back() = 0;
  }
  if (numbers.size() < 2 || std::ranges::min(numbers) < 2) {
    Die("usage: stele_fleet_bench ENDPOINT AGENTS INSTANCES...");
  }
  rlimit files = {};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  const std::unique_ptr<client::Client> store = Connect(arguments[0]);
  if (CountOf(*store, kRoot) != 0) Die("the store has a fleet; use an empty one");
  // The scheduler would have a host of its own, so it gets a thread, and precedence over the
  // others.
  const pthread_t scheduler = StartHosts(arguments[0], 0, 1, 0);
  WaitUntil([&] { return CountOf(*store, kLeaderKey) == 1; }, absl::Milliseconds(50));
  StartHosts(arguments[0], 1, numbers[0], 10);
  // Each host has its record and its mark, and later also its report.
  WaitUntil([&] { return CountOf(*store, kHostsPrefix) == 2 * numbers[0]; },
            absl::Milliseconds(500));
  for (size_t i = 1; i < numbers.size(); ++i) {
    std::puts(JsonText(Measure(*store, scheduler, numbers[0], numbers[i])).c_str());
    std::fflush(stdout);
  }
  _exit(0);
}

}  // namespace
}  // namespace stele::fleet

// NOLINTNEXTLINE(bugprone-exception-escape): nlohmann::json throws only for an impossible type
int main(int argc, char** argv) { stele::fleet::Main({argv + 1, argv + argc}); }
