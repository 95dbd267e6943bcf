#include "src/fleet/daemon/local_machine.h"

#include <fcntl.h>
#include <sys/file.h>

#include <fstream>
#include <sstream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/client/boot_time.h"
#include "src/command/system/files.h"
#include "src/command/system/log.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/fence/protocol.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

// A line for each assignment: its ID, a space, and its record.
constexpr char kAssignmentsFile[] = "assignments";

}  // namespace

absl::StatusOr<std::unique_ptr<LocalMachine>> LocalMachine::Open(const std::string& directory,
                                                                 std::string host) {
  std::error_code error;
  const fs::path path = fs::absolute(directory, error).lexically_normal();
  if (!error) fs::create_directories(path / "fence", error);
  // Containers read it as any user.
  if (!error) fs::permissions(path / "fence", static_cast<fs::perms>(0755), error);
  if (error) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot create ", directory, ": ", error.message(), "; choose another with --state-dir"));
  }
  const int lock = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("another stele-agent uses ", directory, "; stop it first"));
  }
  std::unique_ptr<LocalMachine> machine(new LocalMachine(path, std::move(host)));
  machine->fence_ = machine->InstallFence();
  if (!machine->fence_.ok()) {
    LogWarning(absl::StrCat("exclusive jobs cannot run here: ", machine->fence_.message()));
  }
  return machine;
}

LocalMachine::LocalMachine(fs::path directory, std::string host)
    : directory_(std::move(directory)), host_(std::move(host)) {}

absl::Status LocalMachine::InstallFence() const {
  std::error_code error;
  const fs::path programs = fs::read_symlink("/proc/self/exe", error).parent_path();
  for (const fs::path& place : {programs, programs / "../libexec/stele"}) {
    const std::ifstream file(place / fence::kProgram, std::ios::binary);
    if (!file) continue;
    std::ostringstream content;
    content << file.rdbuf();
    return WriteAtomically(fence_directory() / fence::kProgram, content.str(), 0755);
  }
  return absl::NotFoundError(
      absl::StrCat(fence::kProgram, " is missing; install it in ", programs.string()));
}

Tick LocalMachine::Now() { return {absl::Now(), client::BootTime()}; }

absl::Status LocalMachine::SetDeadline(const std::string& instance, Uptime deadline) {
  if (!fence_.ok()) return fence_;
  return WriteAtomically(fence_directory() / (instance + fence::kSuffix),
                         absl::StrCat(absl::ToInt64Milliseconds(deadline), "\n"), 0644);
}

void LocalMachine::RemoveDeadline(const std::string& instance) {
  std::error_code ignored;
  fs::remove(fence_directory() / (instance + fence::kSuffix), ignored);
}

fs::path LocalMachine::assignments_file() const { return directory_ / kAssignmentsFile; }

void LocalMachine::SaveAssignments(const std::vector<Assignment>& assignments) {
  std::string text;
  for (const Assignment& each : assignments) {
    absl::StrAppend(&text, each.id, " ", Encode(each), "\n");
  }
  const absl::Status saved = WriteAtomically(assignments_file(), text, 0600);
  if (!saved.ok()) LogWarning(std::string(saved.message()));
}

std::vector<Assignment> LocalMachine::LoadAssignments() {
  std::vector<Assignment> assignments;
  std::ifstream file(assignments_file());
  for (std::string id, record; std::getline(file >> id, record);) {
    absl::StatusOr<Assignment> assignment = DecodeAssignment(host_, id, record);
    if (assignment.ok()) assignments.push_back(*std::move(assignment));
  }
  return assignments;
}

SavedMark LocalMachine::LoadMark() {
  return DecodeSavedMark(ContentOf(directory_ / kMarkFile)).value_or(SavedMark());
}

void LocalMachine::SetInterrupted(const std::string& instance, bool is_interrupted) {
  const fs::path path = directory_ / "interrupted" / Sha256Hex(instance);
  if (!is_interrupted) return void(unlink(path.c_str()));
  const absl::Status written = WriteAtomically(path, "");
  if (!written.ok()) LogWarning(std::string(written.message()));
}

bool LocalMachine::WasInterrupted(const std::string& instance) {
  return access((directory_ / "interrupted" / Sha256Hex(instance)).c_str(), F_OK) == 0;
}

void LocalMachine::Info(const std::string& message) { LogInfo(message); }
void LocalMachine::Warn(const std::string& message) { LogWarning(message); }

}  // namespace stele::fleet
