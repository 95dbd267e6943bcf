// migrate check and migrate undo: before and after a move from etcd.
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/command/child_program.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/offline/running_etcd.h"
#include "src/storage/member/undo_import.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

struct MigrateFlags {
  std::string data_dir;
  bool discard_writes = false;
};

absl::Status MissingDataDir() { return Failure(kExitBadArguments, "--data-dir is required"); }

// The one beside this program has the same version.
std::string SteledPath() {
  std::error_code error;
  const std::filesystem::path beside =
      std::filesystem::read_symlink("/proc/self/exe", error).parent_path() / "steled";
  return !error && std::filesystem::exists(beside, error) ? beside.string() : "steled";
}

// steled does the check, because only it knows its flags.
absl::Status CheckMove(const MigrateFlags& flags, bool is_json,
                       const std::vector<std::string>& more_flags) {
  if (flags.data_dir.empty()) return MissingDataDir();
  std::error_code error;
  const std::string data_dir = std::filesystem::absolute(flags.data_dir, error);
  std::vector<std::string> words = {SteledPath(), "--check-import=" + data_dir};
  const std::optional<RunningEtcd> etcd = FindRunningEtcd(data_dir + "/member/snap/db");
  if (etcd) {
    std::fprintf(stderr, "Checking with the flags and environment of process %d.\n", etcd->pid);
    words.insert(words.end(), etcd->arguments.begin(), etcd->arguments.end());
    if (chdir(etcd->working_dir.c_str()) != 0) return absl::ErrnoToStatus(errno, etcd->working_dir);
  } else if (more_flags.empty()) {
    std::fputs("No running etcd was found, so its flags are not checked. Give them after `--`.\n",
               stderr);
  }
  words.insert(words.end(), more_flags.begin(), more_flags.end());
  const absl::StatusOr<ChildProgram> steled = ChildProgram::Start(
      words, etcd ? etcd->variables : std::vector<std::string>(), {.writes_to_errors = is_json});
  if (!steled.ok()) {
    return Failure(kExitError, absl::StrCat(steled.status().message(), "; install steled first"));
  }
  const bool can_move = steled->Wait().ok();
  PrintResult("", {{"data_dir", data_dir},
                   {"can_move", can_move},
                   {"has_checked_flags", etcd.has_value() || !more_flags.empty()}});
  if (!can_move) return Failure(kExitError, "the check has failed");
  return absl::OkStatus();
}

absl::Status UndoMove(const MigrateFlags& flags, const std::vector<std::string>& arguments) {
  if (flags.data_dir.empty()) return MissingDataDir();
  if (!arguments.empty()) return Failure(kExitBadArguments, "migrate undo takes no arguments");
  umask(S_IRWXG | S_IRWXO);  // as the daemon does for its files
  storage::PosixFileSystem fs;
  const absl::StatusOr<std::string> kept =
      server::UndoImport(&fs, flags.data_dir, flags.discard_writes);
  if (!kept.ok()) return Failure(kExitError, std::string(kept.status().message()));
  Tell(absl::StrCat("etcd's files are in place in ", flags.data_dir,
                    ". Do the same on the other members before you start etcd.\n"));
  if (!kept->empty()) Tell(absl::StrCat("Stele's data is set aside in ", *kept, ".\n"));
  PrintResult("", {{"data_dir", flags.data_dir}, {"set_aside", *kept}});
  Warn(
      "etcd returns with its old term and revision. Restart the clients that have used Stele: "
      "Patroni refuses a lower term");
  return absl::OkStatus();
}

Runner PrepareCheckMove(FlagSet& set) {
  auto flags = std::make_shared<MigrateFlags>();
  set.Add("data-dir", &flags->data_dir, "Data directory of etcd, which may be running");
  return [flags](Session& session, const std::vector<std::string>& arguments) {
    return CheckMove(*flags, session.format() == Format::kJson, arguments);
  };
}

Runner PrepareUndoMove(FlagSet& set) {
  auto flags = std::make_shared<MigrateFlags>();
  set.Add("data-dir", &flags->data_dir, "Data directory of the stopped member");
  set.Add("discard-writes", &flags->discard_writes,
          "Also undo after writes; Stele's data is then set aside");
  return [flags](Session& /*session*/, const std::vector<std::string>& arguments) {
    return UndoMove(*flags, arguments);
  };
}

}  // namespace

std::vector<Command> MigrateCommands() {
  return {
      {"migrate check", "[-- flags of steled]", "Checks whether an etcd member can move to Stele",
       "  stele migrate check --data-dir /var/lib/etcd    on each member, while etcd runs\n"
       "  stele migrate check --data-dir /var/lib/etcd -- --import-etcd-drop-v2-keys\n",
       PrepareCheckMove, /*is_local=*/true, /*is_extension=*/true},
      {"migrate undo", "", "Gives a stopped member back to etcd, if nothing was written",
       "  stele migrate undo --data-dir /var/lib/etcd     on each member, after all have stopped\n",
       PrepareUndoMove, /*is_local=*/true, /*is_extension=*/true}};
}

}  // namespace stele::cli
