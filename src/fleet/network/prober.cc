#include "src/fleet/network/prober.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "src/client/boot_time.h"

namespace stele::fleet::network {
namespace {

constexpr std::chrono::seconds kTestInterval(5);
// In a larger fleet the peers take turns, which limits what an idle agent costs.
constexpr size_t kPeersPerTest = 16;
// Limits the sockets that are open together.
constexpr size_t kPeersPerBatch = 64;

// Returns before the timeout only if all have passed, so that a refusal is not retried immediately.
void AttemptChecks(const ProbeTask& task, const std::vector<Check*>& checks,
                   absl::Duration timeout) {
  std::vector<Descriptor> sockets;
  std::vector<pollfd> waits;
  for (const Check* check : checks) {
    sockets.push_back(
        (check->origin == Origin::kInside ? task.inside : task.outside)->Send(*check));
    const short event = check->protocol == Protocol::kTcp ? POLLOUT : POLLIN;
    waits.push_back({sockets.back().get(), event, 0});
  }
  const Uptime end = client::BootTime() + timeout;
  for (size_t open = checks.size(); open > 0;) {
    const int64_t left = absl::ToInt64Milliseconds(end - client::BootTime());
    if (poll(waits.data(), waits.size(), std::max(0, static_cast<int>(left))) <= 0) return;
    for (size_t i = 0; i < waits.size(); ++i) {
      if (waits[i].revents == 0) continue;
      waits[i].fd = -1;
      checks[i]->has_passed = waits[i].revents == waits[i].events;
      if (checks[i]->has_passed) --open;
    }
  }
}

// A check fails only if all its attempts do, so a lost packet or a busy peer is no fault.
void RunChecks(const ProbeTask& task, std::vector<Checks>& groups) {
  std::vector<Check*> open;
  for (Checks& checks : groups) {
    for (Check& check : checks) open.push_back(&check);
  }
  for (const int milliseconds : {200, 400, 800, 1200, 1400}) {
    std::erase_if(open, [](const Check* check) { return check->has_passed; });
    AttemptChecks(task, open, absl::Milliseconds(milliseconds));
  }
}

}  // namespace

Prober::Prober(absl::Duration lease_ttl, Publish publish)
    : lease_ttl_(lease_ttl), publish_(std::move(publish)), thread_([this] { Run(); }) {}

Prober::~Prober() {
  {
    const std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void Prober::Update(ProbeTask task) {
  const std::lock_guard lock(mutex_);
  if (task_ != nullptr && *task_ == task) return;
  task_ = std::make_shared<ProbeTask>(std::move(task));
  wake_.notify_one();
}

void Prober::Run() {
  std::unique_lock lock(mutex_);
  wake_.wait(lock, [this] { return is_ending_ || task_ != nullptr; });
  while (!is_ending_) {
    const auto next = std::chrono::steady_clock::now() + kTestInterval;
    const std::shared_ptr<const ProbeTask> task = task_;
    lock.unlock();
    const NetworkReport report = Test(*task);
    lock.lock();
    if (task->inside != task_->inside || task->outside != task_->outside ||
        task->local != task_->local) {
      results_.clear();  // the checks may have failed because of that change
    } else if (std::exchange(published_, report) != report) {
      publish_(report);
    }
    wake_.wait_until(lock, next, [&] { return is_ending_ || task_ != task; });
  }
}

NetworkReport Prober::Test(const ProbeTask& task) {
  const Strings peers = PeersToTest(task);
  Checks local = task.local;
  for (size_t done = 0; done == 0 || done < peers.size(); done += kPeersPerBatch) {
    Checks none;
    TestBatch(task, std::span(peers).subspan(done, std::min(kPeersPerBatch, peers.size() - done)),
              done == 0 ? local : none);
  }
  NetworkReport report = task.known;
  for (NetworkFault& found : LocalFaults(local)) report.faults.push_back(std::move(found));
  for (const auto& [id, result] : results_) {
    if (result.fault) report.faults.push_back(*result.fault);
  }
  return report;
}

Strings Prober::PeersToTest(const ProbeTask& task) {
  std::erase_if(results_, [&task](const auto& each) { return !task.peers.contains(each.first); });
  Strings urgent;
  Strings others;
  for (const auto& [id, checks] : task.peers) {
    const auto [result, is_new] = results_.try_emplace(id);
    const bool is_requested = task.known.request != published_.request;
    (is_new || is_requested || result->second.fault ? urgent : others).push_back(id);
  }
  std::ranges::sort(others, {}, [this](const std::string& id) { return results_[id].tested_at; });
  others.resize(std::min(others.size(), kPeersPerTest));
  urgent.insert(urgent.end(), others.begin(), others.end());
  return urgent;
}

void Prober::TestBatch(const ProbeTask& task, std::span<const std::string> peers, Checks& local) {
  const Uptime start = client::BootTime();
  std::vector<Checks> groups;
  for (const std::string& id : peers) groups.push_back(task.peers.at(id));
  groups.push_back(local);
  RunChecks(task, groups);
  local = groups.back();
  std::vector<Checks> smaller(peers.size());
  for (size_t i = 0; i < peers.size(); ++i) smaller[i] = SmallerPackets(groups[i]);
  RunChecks(task, smaller);
  for (size_t i = 0; i < peers.size(); ++i) {
    groups[i].insert(groups[i].end(), smaller[i].begin(), smaller[i].end());
    PeerResult& result = results_[peers[i]];
    result.tested_at = start;
    result.fault = PeerFault(groups[i]);
    const bool is_silent = result.fault && result.fault->kind == fault::kTunnel;
    result.silent_since = is_silent ? std::min(result.silent_since, start) : kNever;
    if (is_silent && client::BootTime() < result.silent_since + lease_ttl_ + absl::Seconds(1)) {
      result.fault->kind = fault::kSilent;
    }
  }
}

}  // namespace stele::fleet::network
