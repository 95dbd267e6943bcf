// hashkv: the hash of a backup's key-value history, as etcdutl prints it.
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/rows.h"
#include "src/storage/backup/backup_state.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

std::string FileHashText(Format format, const storage::KvHash& hash) {
  if (format == Format::kJson) {
    return absl::StrCat(R"({"hash":)", hash.hash, R"(,"hashRevision":)", hash.revision,
                        R"(,"compactRevision":)", hash.compact_revision, "}\n");
  }
  if (format == Format::kFields) {
    return absl::StrCat("\"Hash\" : ", hash.hash, "\n\"Hash revision\" : ", hash.revision,
                        "\n\"Compact revision\" : ", hash.compact_revision, "\n");
  }
  const Row row = {absl::StrCat(hash.hash), absl::StrCat(hash.revision),
                   absl::StrCat(hash.compact_revision)};
  if (format == Format::kTable) {
    return Draw({{"HASH", "HASH REVISION", "COMPACT REVISION"}, {row}}, Session::output_release());
  }
  return absl::StrJoin(row, ", ") + "\n";
}

absl::Status HashFile(std::int64_t revision, Session& session,
                      const std::vector<std::string>& arguments) {
  if (arguments.size() != 1) return Failure(kExitError, "hashkv requires exactly one file");
  STELE_TRY(session.Refuse(Format::kProtobuf));
  std::error_code error;
  const std::string path = std::filesystem::canonical(arguments[0], error);
  if (error) return Failure(kExitError, absl::StrCat(arguments[0], ": ", error.message()));
  if (std::filesystem::is_directory(path, error)) {
    return Failure(kExitError, absl::StrCat(path,
                                            " is a directory; make a backup of it with "
                                            "`stele snapshot save --data-dir`, and hash that"));
  }
  std::string work_dir = std::filesystem::temp_directory_path(error) / "stele-hashkv-XXXXXX";
  if (mkdtemp(work_dir.data()) == nullptr) {
    return absl::ErrnoToStatus(errno, "cannot create a temporary directory; set TMPDIR");
  }
  storage::PosixFileSystem fs;
  const absl::Cleanup remove_work_dir = [&] { fs.RemoveTree(work_dir).IgnoreError(); };
  STELE_TRY_ASSIGN(const storage::KvHash hash,
                   storage::HashBackupKeyValues(&fs, path, revision, work_dir));
  Session::Write(FileHashText(session.format(), hash));
  return absl::OkStatus();
}

Runner PrepareHashFile(FlagSet& set) {
  auto revision = std::make_shared<std::int64_t>(0);
  set.Add("rev", revision.get(), "Hash the history up to this revision; 0 means the newest");
  return [revision](Session& session, const std::vector<std::string>& arguments) {
    return HashFile(*revision, session, arguments);
  };
}

}  // namespace

std::vector<Command> HashKvCommands() {
  return {
      {"hashkv", "<file>", "Prints the hash of the key-value history in a backup",
       "  stele hashkv monday.snapshot         also reads etcd's snapshots and member/snap/db\n",
       PrepareHashFile, /*is_local=*/true}};
}

}  // namespace stele::cli
