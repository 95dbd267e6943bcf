// What the agent needs from a container engine.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/model/host.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {

struct Container {
  enum class State { kCreated, kRunning, kExited };

  std::string instance;
  State state = State::kCreated;
  int64_t exit_code = 0;
  std::vector<Port> ports = {};  // as published
  std::string address = {};      // on the engine's network; empty if it has none
  // What it was created with, for a container whose assignment is gone.
  Resources reserved = {};
  Strings fixed_ports = {};
  StringMap image_volumes = {};            // by target: those that its job does not name
  std::optional<HealthCheck> health = {};  // if it has the image's
};

struct Image {
  std::string reference = {};  // `REPOSITORY@DIGEST`, if other hosts can pull that
  Strings volumes = {};
};

// The ports of `spec` in its order, each with the host port that the container has for it.
std::vector<Port> PublishedPorts(const ContainerSpec& spec, const Container& container);

// No method waits. Callbacks run later, on the agent's thread. Unavailable means that the engine
// did not answer; the operation may have happened all the same.
class Engine {
 public:
  using Done = std::function<void(absl::Status)>;

  virtual ~Engine() = default;

  // The containers of this agent, running or not.
  virtual void List(std::function<void(absl::StatusOr<std::vector<Container>>)> done) = 0;
  // Gets the image, as the specification's pull policy says.
  virtual void Pull(const Assignment& assignment,
                    std::function<void(absl::StatusOr<Image>)> done) = 0;
  // Creates the container unless it exists, and starts it.
  virtual void Run(const Assignment& assignment,
                   std::function<void(absl::StatusOr<Container>)> done) = 0;
  // Stop and Remove succeed if there is no such container. Remove stops it first.
  virtual void Stop(const std::string& instance, absl::Duration grace, Done done) = 0;
  virtual void Remove(const std::string& instance, absl::Duration grace, bool keeps_output,
                      Done done) = 0;
  // Runs the health check once.
  virtual void Check(const ContainerSpec& spec, const Container& container, Done done) = 0;
  // All volumes of the host. Run labels those that it creates.
  virtual void ListVolumes(std::function<void(absl::StatusOr<LocalVolumes>)> done) = 0;
  // Durably. If the record is pending, its content first takes the place of the volume's.
  virtual void LabelVolume(const Volume& record, Done done) = 0;
  // Durably, which may take too long for the agent's thread. Machine::LoadMark reads it.
  virtual void SaveMark(const SavedMark& mark, Done done) = 0;
  // Succeeds if there is no such volume, and fails if a container has it.
  virtual void RemoveVolume(const std::string& name, Done done) = 0;
};

}  // namespace stele::fleet
