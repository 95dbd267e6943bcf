#include "tests/sim/recovery/machine.h"

#include <utility>

#include "absl/strings/str_join.h"

namespace stele::sim {

std::vector<std::string> MemberFlags::Arguments() const {
  std::vector<std::string> arguments = {"--name=" + name, "--data-dir=" + data_dir,
                                        "--listen-peer-urls=http://0.0.0.0:2380",
                                        "--initial-advertise-peer-urls=" + peer_url,
                                        replicas > 0 ? "--replicas=" + std::to_string(replicas)
                                                     : "--initial-cluster=" + initial_cluster};
  if (joins) arguments.emplace_back("--initial-cluster-state=existing");
  if (force_new_cluster) {
    arguments.push_back(replicas > 0 ? "--force-new-cluster-on=" + name : "--force-new-cluster");
  }
  arguments.insert(arguments.end(), others.begin(), others.end());
  return arguments;
}

Machine::Machine(int number, MemberFlags flags, Dependencies deps)
    : number_(number),
      deps_(std::move(deps)),
      random_(deps_.seed, "machine", static_cast<std::uint64_t>(number)),
      flags_(std::move(flags)) {
  ReplaceDisk(SimFileSystem(0));
}

void Machine::Start() {
  CancelStart();
  if (daemon_ != nullptr) return;
  arguments_ = flags_.Arguments();
  deps_.trace(flags_.name, "steled " + absl::StrJoin(arguments_, " "));
  Launch();
}

void Machine::StartAfter(Micros delay) {
  deps_.queue->After(delay, [this, plan = ++start_plan_] {
    if (plan == start_plan_) Start();
  });
}

void Machine::Launch() {
  ++launches_;
  log_.clear();
  const auto log = [this](std::string_view line) {
    deps_.trace(flags_.name, line);
    log_.emplace_back(line);
  };
  const auto ended = [this](bool starts_over) { OnEnded(false, starts_over ? 0 : kNever); };
  daemon_ = std::make_unique<Daemon>(
      arguments_, Daemon::Dependencies{deps_.queue, deps_.switchboard, disk_.get(), number_,
                                       random_.Next(), log, ended, program_});
}

// Called from within the process, which can be destroyed only after its stack has unwound.
void Machine::OnEnded(bool cut_power, Micros restart_after) {
  daemon_->Halt(cut_power);
  is_frozen_ = true;
  deps_.queue->After(0, [this, cut_power, restart_after, launch = launches_] {
    if (launch != launches_ || daemon_ == nullptr) return;
    Kill(cut_power);
    if (restart_after == 0) return Launch();  // in place, with the same arguments
    if (restart_after != kNever) StartAfter(restart_after);
  });
}

void Machine::Kill(bool cut_power) {
  if (daemon_ != nullptr) {
    deps_.trace(flags_.name, cut_power ? "loses power" : "the process is gone");
    daemon_->Halt(cut_power);
    is_frozen_ = true;
    daemon_.reset();
    is_frozen_ = false;
  }
  if (!cut_power) return files_->KillProcess();
  files_->CutPower(random_.Pick(
      {PowerCut::kLoseAll, PowerCut::kKeepAll, PowerCut::kLoseSome, PowerCut::kTearSectors}));
}

DiskFault Machine::OnOperation() {
  if (is_frozen_) return DiskFault::kCrashBefore;
  if (daemon_ == nullptr || operations_to_crash_ == 0 || --operations_to_crash_ > 0) {
    return DiskFault::kNone;
  }
  OnEnded(random_.Chance(0.7), random_.Between(1, 3 * kSecond));
  return random_.Pick({DiskFault::kCrashBefore, DiskFault::kCrashAfter});
}

std::unique_ptr<SimFileSystem> Machine::CopyDisk() const {
  auto copy = std::make_unique<SimFileSystem>(*files_);
  copy->CutPower(PowerCut::kLoseAll);
  return copy;
}

void Machine::ReplaceDisk(const SimFileSystem& copy) {
  files_ = std::make_unique<SimFileSystem>(copy);
  files_->Reseed(random_.Next());
  if (has_atomic_renames_) files_->MakeRenamesAtomic();
  files_->SetFaultHook([this](const FileOperation&) { return OnOperation(); });
  disk_ = std::make_unique<ImageDisk>(files_.get(), deps_.images);
}

}  // namespace stele::sim
