#include "src/fleet/daemon/threaded_engine.h"

#include <utility>

#include "absl/time/clock.h"
#include "src/client/boot_time.h"
#include "src/fleet/engine/health_probe.h"

namespace stele::fleet {

ThreadedEngine::ThreadedEngine(const DockerEngine& docker, EventLoop& loop,
                               std::string host_address, Task on_event)
    : docker_(docker),
      loop_(loop),
      host_address_(std::move(host_address)),
      events_([this, on_event = std::move(on_event)] { WatchEvents(on_event); }) {}

ThreadedEngine::~ThreadedEngine() {
  is_ending_ = true;
  events_.join();
}

void ThreadedEngine::WatchEvents(const Task& on_event) {
  while (!is_ending_) {
    docker_
        .WatchExits([&](std::string_view data) {
          if (!data.empty()) loop_.Post(on_event);
          return !is_ending_;
        })
        .IgnoreError();
    // The listing finds what was missed, or reports that the engine is down.
    absl::SleepFor(absl::Seconds(1));
    loop_.Post(on_event);
  }
}

void ThreadedEngine::List(std::function<void(absl::StatusOr<std::vector<Container>>)> done) {
  constexpr absl::Duration kCleanInterval = absl::Minutes(5);
  if (const Uptime now = client::BootTime(); now >= clean_at_) {
    clean_at_ = now + kCleanInterval;
    pulls_.Submit([this] { docker_.images().RemoveUnused(); });
  }
  others_.Call(
      loop_, [this] { return docker_.List(); }, std::move(done));
}

void ThreadedEngine::Pull(const Assignment& assignment,
                          std::function<void(absl::StatusOr<Image>)> done) {
  pulls_.Call(
      loop_, [this, assignment] { return docker_.images().Get(assignment); }, std::move(done));
}

void ThreadedEngine::Run(const Assignment& assignment,
                         std::function<void(absl::StatusOr<Container>)> done) {
  starts_.Call(
      loop_, [this, assignment] { return docker_.Run(assignment); }, std::move(done));
}

void ThreadedEngine::Stop(const std::string& instance, absl::Duration grace, Done done) {
  others_.Call(
      loop_, [=, this] { return docker_.Stop(instance, grace); }, std::move(done));
}

void ThreadedEngine::Remove(const std::string& instance, absl::Duration grace, bool keeps_output,
                            Done done) {
  others_.Call(
      loop_, [=, this] { return docker_.Remove(instance, grace, keeps_output); }, std::move(done));
}

void ThreadedEngine::ListVolumes(std::function<void(absl::StatusOr<LocalVolumes>)> done) {
  others_.Call(
      loop_, [this] { return docker_.volumes().List(); }, std::move(done));
}

void ThreadedEngine::LabelVolume(const Volume& record, Done done) {
  others_.Call(
      loop_, [this, record] { return docker_.volumes().Label(record); }, std::move(done));
}

void ThreadedEngine::SaveMark(const SavedMark& mark, Done done) {
  others_.Call(
      loop_, [this, mark] { return docker_.SaveMark(mark); }, std::move(done));
}

void ThreadedEngine::RemoveVolume(const std::string& name, Done done) {
  others_.Call(
      loop_, [this, name] { return docker_.volumes().Remove(name); }, std::move(done));
}

void ThreadedEngine::Check(const ContainerSpec& spec, const Container& container, Done done) {
  others_.Call(
      loop_, [=, this] { return Probe(docker_, host_address_, spec, container); }, std::move(done));
}

}  // namespace stele::fleet
