// Engine (agent/engine.h) on a real container engine.
#pragma once

#include <atomic>
#include <string>
#include <thread>

#include "src/fleet/agent/engine.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/runtime/threads.h"

namespace stele::fleet {

class ThreadedEngine final : public Engine {
 public:
  // `on_event` runs on `loop` whenever a container may have ended.
  ThreadedEngine(const DockerEngine& docker, EventLoop& loop, std::string host_address,
                 Task on_event);
  ~ThreadedEngine() override;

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

 private:
  void WatchEvents(const Task& on_event);

  const DockerEngine& docker_;
  EventLoop& loop_;
  const std::string host_address_;
  Uptime clean_at_ = absl::ZeroDuration();  // when unused images are next looked for
  // Apart, so that slow work of one kind never delays another.
  Workers pulls_{8};
  Workers starts_{4};
  Workers others_{512};
  std::atomic<bool> is_ending_ = false;
  std::thread events_;
};

}  // namespace stele::fleet
