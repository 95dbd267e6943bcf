// One run of an agent's process: the real Agent, on simulated connections to its store and engine.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "src/fleet/agent/agent.h"
#include "tests/fleet/sim/sim_host.h"
#include "tests/fleet/sim/sim_store.h"

namespace stele::fleet::sim {

// Destroying it is a crash. Requests that it has sent still arrive.
class SimProcess final : public Store,
                         public Engine,
                         public Machine,
                         public std::enable_shared_from_this<SimProcess> {
 public:
  SimProcess(SimHost& host, SimStore& store) : time_(host.time), host_(host), store_(store) {}

  void Start();
  void SetPaused(bool is_paused);
  const Agent& agent() const { return *agent_; }

  void Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) override;
  void Renew(int64_t lease, std::function<void(absl::Status)> done) override;
  void Commit(Transaction transaction, std::function<void(absl::StatusOr<Outcome>)> done) override;
  std::unique_ptr<Subscription> Follow(std::string prefix,
                                       std::function<void(Changes)> on_changes) override;

  void List(std::function<void(absl::StatusOr<std::vector<Container>>)> done) override;
  void Pull(const Assignment& assignment, std::function<void(absl::StatusOr<Image>)> done) override;
  void Run(const Assignment& assignment,
           std::function<void(absl::StatusOr<Container>)> done) override;
  void Stop(const std::string& instance, absl::Duration grace, Done done) override;
  void Remove(const std::string& instance, absl::Duration grace, bool keeps_output,
              Done done) override;
  void ListVolumes(std::function<void(absl::StatusOr<LocalVolumes>)> done) override;
  void LabelVolume(const Volume& record, Done done) override;
  void SaveMark(const SavedMark& mark, Done done) override;
  void RemoveVolume(const std::string& name, Done done) override;
  void Check(const ContainerSpec& spec, const Container& container, Done done) override;

  Tick Now() override { return {time_.wall() + host_.wall_skew, host_.uptime()}; }
  absl::Status SetDeadline(const std::string& instance, Uptime deadline) override;
  void RemoveDeadline(const std::string& instance) override { host_.deadlines.erase(instance); }
  void SaveAssignments(const std::vector<Assignment>& all) override { host_.saved = all; }
  std::vector<Assignment> LoadAssignments() override { return host_.saved; }
  SavedMark LoadMark() override { return host_.mark; }
  void SetInterrupted(const std::string& instance, bool is_interrupted) override;
  bool WasInterrupted(const std::string& id) override { return host_.interrupted.contains(id); }
  void Info(const std::string& message) override { time_.Trace(host_.host.name, message); }
  void Warn(const std::string& message) override { time_.Trace(host_.host.name, message); }

 private:
  struct Watch;

  // Runs `task` in the process after `delay`, unless the process has ended, and then a step.
  void Deliver(absl::Duration delay, std::function<void()> task);
  void Wake();
  void Connect(const std::weak_ptr<Watch>& weak);

  template <typename Result>
  void CallStore(std::function<Result()> work, std::function<void(Result)> done);
  template <typename Result>
  void CallEngine(absl::Duration delay, std::function<Result()> work,
                  std::function<void(Result)> done);

  Timeline& time_;
  SimHost& host_;
  SimStore& store_;
  bool is_paused_ = false;
  std::vector<std::function<void()>> waiting_;
  Uptime wake_at_ = kNever;
  int64_t idle_steps_ = 0;
  std::optional<Agent> agent_;
};

}  // namespace stele::fleet::sim
