// A simulated machine: a disk, the flags of its member, and at most one process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/random_stream.h"
#include "tests/sim/recovery/daemon.h"
#include "tests/sim/recovery/image_disk.h"
#include "tests/sim/sim_file_system.h"

namespace stele::sim {

struct MemberFlags {
  std::string name;
  std::string peer_url;
  std::string data_dir = "/simulated-0";
  std::string initial_cluster = {};
  bool joins = false;  // --initial-cluster-state existing
  bool force_new_cluster = false;
  std::vector<std::string> others = {};
  std::size_t replicas = 0;  // of a pod, in place of `initial_cluster`

  std::vector<std::string> Arguments() const;
};

class Machine {
 public:
  // The pointers outlive this object.
  struct Dependencies {
    EventQueue* queue;
    Switchboard* switchboard;
    StoreImages* images;
    std::uint64_t seed;
    std::function<void(std::string_view who, std::string_view line)> trace;
  };

  Machine(int number, MemberFlags flags, Dependencies deps);
  ~Machine() { Kill(/*cut_power=*/false); }
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  int number() const { return number_; }
  // For the next start.
  MemberFlags& flags() { return flags_; }
  Program& program() { return program_; }

  // Does nothing while a process runs.
  void Start();
  // The same after `delay`, unless Start or CancelStart is called first.
  void StartAfter(Micros delay);
  void CancelStart() { ++start_plan_; }
  void Kill(bool cut_power);
  // The machine crashes at its n-th disk operation from now, and is started again. 0: never.
  void CrashAtOperation(std::uint64_t count) { operations_to_crash_ = count; }

  // Null if no process runs.
  Daemon* daemon() const { return daemon_.get(); }
  bool is_ready() const { return daemon_ != nullptr && daemon_->is_ready(); }
  // The warnings and errors of the last process.
  const std::vector<std::string>& log() const { return log_; }

  // What a power cut would leave of the disk now.
  std::unique_ptr<SimFileSystem> CopyDisk() const;
  // These need a machine without a process.
  void ReplaceDisk(const SimFileSystem& copy);
  // For this disk and all later ones (SimFileSystem::MakeRenamesAtomic).
  void MakeRenamesAtomic() {
    has_atomic_renames_ = true;
    files_->MakeRenamesAtomic();
  }
  server::Disk* disk() { return disk_.get(); }

 private:
  void Launch();
  void OnEnded(bool cut_power, Micros restart_after);
  DiskFault OnOperation();

  const int number_;
  const Dependencies deps_;
  RandomStream random_;
  MemberFlags flags_;
  Program program_;
  std::vector<std::string> arguments_;  // of the process
  std::unique_ptr<SimFileSystem> files_;
  std::unique_ptr<ImageDisk> disk_;
  std::unique_ptr<Daemon> daemon_;
  std::vector<std::string> log_;
  std::uint64_t launches_ = 0;
  std::uint64_t start_plan_ = 0;
  std::uint64_t operations_to_crash_ = 0;
  bool has_atomic_renames_ = false;
  bool is_frozen_ = false;  // while the objects of a dead process are destroyed
};

}  // namespace stele::sim
