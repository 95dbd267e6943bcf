// snapshot save, snapshot status, snapshot restore and snapshot export.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/pki/private_file.h"
#include "src/base/status_macros.h"
#include "src/base/url.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/progress.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/command/typed_flags.h"
#include "src/features/backup/archive/location.h"
#include "src/stele/offline/restore_archive.h"
#include "src/stele/offline/snapshot_download.h"
#include "src/stele/offline/snapshot_file.h"
#include "src/stele/offline/snapshot_offline.h"
#include "src/storage/backup/backup_state.h"
#include "src/storage/etcd/export_etcd.h"
#include "src/storage/member/listed_urls.h"
#include "src/storage/member/restore_backup.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

absl::Status SaveFromServer(Session& session, const std::string& path, std::string* version) {
  const std::vector<std::string>& endpoints = session.flags().endpoints;
  if (endpoints.size() != 1) {
    return Failure(kExitBadArguments,
                   absl::StrCat("snapshot must be requested to one selected node, not multiple [",
                                absl::StrJoin(endpoints, " "), "]"));
  }
  auto client = session.client();
  if (!client.ok()) return client.status();
  const auto format =
      IsEtcdctl(session) ? client::SnapshotFormat::kEtcd : client::SnapshotFormat::kStele;
  const absl::Status saved = DownloadSnapshot(**client, format, path, version);
  return absl::IsUnavailable(saved) ? CallFailure(session, saved) : saved;
}

Runner PrepareSave(FlagSet& set) {
  auto data_dir = std::make_shared<std::string>();
  set.Add("data-dir", data_dir.get(),
          "Back up the data directory of a stopped or quarantined member, without a server");
  return [data_dir, &set, flag = set.flags().size() - 1](Session& session,
                                                         const Arguments& arguments) {
    if (arguments.size() != 1) {
      return Failure(kExitBadArguments, "snapshot save expects one argument");
    }
    // Saving whichever server answers would look like success.
    if (set.flags()[flag].given && data_dir->empty()) {
      return Failure(kExitBadArguments, "--data-dir is empty, perhaps a variable that is not set");
    }
    std::string version;
    absl::Status saved = data_dir->empty() ? SaveFromServer(session, arguments[0], &version)
                                           : SaveDataDir(*data_dir, arguments[0]);
    if (saved.ok()) Session::Write(absl::StrCat("Snapshot saved at ", arguments[0], "\n"));
    if (saved.ok() && !version.empty() && Session::output_release() >= OutputRelease::k36) {
      Session::Write(absl::StrCat("Server version ", version, "\n"));
    }
    return saved;
  };
}

// The file behind a link, too.
std::string Resolved(const std::string& path) {
  std::error_code failed;
  const std::filesystem::path resolved = std::filesystem::canonical(path, failed);
  return failed ? path : resolved.string();
}

absl::Status Status(Session& session, const Arguments& arguments) {
  if (arguments.size() != 1) {
    return Failure(kExitBadArguments, "snapshot status requires exactly one argument");
  }
  if (absl::Status refused = session.Refuse(Format::kProtobuf); !refused.ok()) return refused;
  storage::PosixFileSystem fs;
  const std::string path = Resolved(arguments[0]);
  const absl::StatusOr<uint64_t> size = fs.FileSize(path);
  if (!size.ok()) return size.status();
  Progress progress("checking snapshot", static_cast<int64_t>(*size), Progress::Unit::kBytes);
  const absl::StatusOr<storage::BackupState> state = storage::ReadBackupState(
      &fs, path, [&](uint64_t bytes) { progress.Advance(static_cast<int64_t>(bytes)); },
      Session::output_release() >= OutputRelease::k36 ? storage::KeyCount::kLive
                                                      : storage::KeyCount::kVersions);
  progress.Clear();
  if (!state.ok()) return state.status();
  Session::Write(session.MakePrinter()->Snapshot(
      {state->hash, state->revision, state->keys, state->bytes, state->storage_version}));
  return absl::OkStatus();
}

absl::Status Export(Session& /*session*/, const Arguments& arguments) {
  constexpr uint64_t kEtcdQuotaBytes = uint64_t{2} << 30U;
  if (arguments.size() != 2) {
    return Failure(kExitBadArguments, "snapshot export requires a backup and a file to write");
  }
  const std::string backup = Resolved(arguments[0]);
  const std::string& path = arguments[1];
  if (backup == Resolved(path) || backup == Resolved(path + ".part")) {
    return Failure(kExitBadArguments,
                   absl::StrCat(path, " would overwrite the backup: choose another path"));
  }
  storage::EtcdExport result;
  absl::Status status = WriteSnapshotFile(path, [&](storage::FileSystem* fs,
                                                    const std::string& part) {
    const absl::StatusOr<uint64_t> size = fs->FileSize(backup);
    if (!size.ok()) return size.status();
    Progress progress("exporting snapshot", static_cast<int64_t>(*size), Progress::Unit::kBytes);
    const absl::StatusOr<storage::EtcdExport> exported = storage::ExportBackup(
        fs, backup, part, [&](uint64_t bytes) { progress.Advance(static_cast<int64_t>(bytes)); });
    result = exported.value_or(result);
    return exported.status();
  });
  if (!status.ok()) return status;
  if (result.database_bytes > kEtcdQuotaBytes) {
    absl::FPrintF(stderr,
                  "Warning: the database has %d bytes, more than etcd's default quota of 2 GiB, so "
                  "etcd would reject writes. Start it with a larger --quota-backend-bytes, or "
                  "compact and save a new backup\n",
                  result.database_bytes);
  }
  PrintResult(absl::StrCat("Revision ", result.revision, " exported to ", path, "\n"),
              {{"revision", result.revision}, {"path", path}});
  absl::FPrintF(stderr,
                "Restore it on every member with a token that is new, such as "
                "--initial-cluster-token=export-%d. With an old one, etcd has its old cluster ID "
                "and a lower term, and clients such as Patroni refuse it.\n",
                absl::ToUnixSeconds(absl::Now()));
  return absl::OkStatus();
}

struct RestoreFlags {
  std::string name = "default";
  std::string initial_cluster = "default=http://localhost:2380";
  std::string initial_cluster_token = "etcd-cluster";
  std::string initial_advertise_peer_urls = "http://localhost:2380";
  std::string data_dir;
  std::string wal_dir;
  bool skip_hash_check = false;
  int64_t bump_revision = 0;
  bool mark_compacted = false;
  int64_t initial_memory_map_size = 0;
  ArchiveRestore archive;
  bool is_bump_given = false;
  bool raises_files = false;  // etcd's programs keep the revision of a snapshot
  std::string chart_id;       // of the chart's restore

  void Register(FlagSet& set) {
    set.Add("name", &name, "This member's name");
    set.Add("initial-cluster", &initial_cluster, "All members of the new cluster");
    set.Add("initial-cluster-token", &initial_cluster_token,
            "The cluster token; use the same value for steled");
    set.Add("initial-advertise-peer-urls", &initial_advertise_peer_urls,
            "This member's peer URLs, as in --initial-cluster");
    set.Add("data-dir", &data_dir, "A new or empty directory (default <name>.stele)");
    set.Add("wal-dir", &wal_dir, "A separate directory for the WAL, as for steled");
    set.Add("skip-hash-check", &skip_hash_check, "Accept a file that has no trailing SHA-256");
    set.Add("bump-revision", &bump_revision,
            "How much to add to the revision (default: enough that none is used again)");
    set.Add("mark-compacted", &mark_compacted,
            "Mark all history up to the new revision as compacted (with --bump-revision)");
    set.Add("initial-memory-map-size", &initial_memory_map_size,
            "Accepted for compatibility with etcdutl; ignored");
    archive.Register(set);
  }

  absl::Status Check() const {
    if (bump_revision < 0) return Failure(kExitBadArguments, "--bump-revision is negative");
    if (bump_revision > 0 && !mark_compacted) {
      return Failure(kExitBadArguments, "--mark-compacted required if --bump-revision");
    }
    if (bump_revision == 0 && mark_compacted) {
      return Failure(kExitBadArguments, "--mark-compacted is allowed with --bump-revision only");
    }
    return absl::OkStatus();
  }
};

absl::StatusOr<server::RestoreRequest> RequestOf(const RestoreFlags& flags,
                                                 const std::string& path) {
  if (absl::Status checked = flags.Check(); !checked.ok()) return checked;
  server::RestoreRequest request;
  request.backup = Resolved(path);
  request.data_dir = flags.data_dir;
  request.wal_dir = flags.wal_dir;
  auto members = server::ParseInitialCluster(flags.initial_cluster);
  if (!members.ok()) return members.status();
  request.members = *std::move(members);
  const std::vector<std::string> own_urls = server::AsListed(
      request.members, flags.name, server::SplitList(flags.initial_advertise_peer_urls));
  if (absl::Status founder = server::CheckIsFounder(request.members, flags.name, own_urls);
      !founder.ok()) {
    return founder;
  }
  request.name = flags.name;
  request.token = flags.initial_cluster_token;
  request.jump = {flags.bump_revision, flags.mark_compacted};
  request.raises = !flags.is_bump_given && (flags.raises_files || archive::IsArchiveUrl(path));
  request.unix_ms = absl::ToUnixMillis(absl::Now());
  request.check_hash = !flags.skip_hash_check;
  // A second restore of a backup has the cluster ID of the first, and Patroni refuses a term that
  // falls under one ID. Nothing but the clock connects the two, and it outruns any elections.
  request.term_min = {static_cast<uint64_t>(std::max<int64_t>(0, request.unix_ms))};
  return request;
}

absl::StatusOr<server::RestoredMember> RestoreFile(const RestoreFlags& flags,
                                                   const server::RestoreRequest& request) {
  if (absl::Status unused = flags.archive.CheckUnused(); !unused.ok()) return unused;
  storage::PosixFileSystem fs;
  const absl::StatusOr<uint64_t> size = fs.FileSize(request.backup);
  if (!size.ok()) return size.status();
  Progress progress("restoring snapshot", static_cast<int64_t>(*size), Progress::Unit::kBytes);
  server::LocalDisk disk(&fs);
  return server::RestoreBackup(
      &disk, request, [&](uint64_t bytes) { progress.Advance(static_cast<int64_t>(bytes)); });
}

absl::Status Restore(const RestoreFlags& flags, const Arguments& arguments) {
  if (arguments.size() != 1) {
    return Failure(kExitBadArguments, "snapshot restore requires exactly one argument");
  }
  const absl::StatusOr<server::RestoreRequest> request = RequestOf(flags, arguments[0]);
  if (!request.ok()) return request.status();
  const absl::StatusOr<server::RestoredMember> restored =
      archive::IsArchiveUrl(arguments[0])
          ? flags.archive.Run(arguments[0], *request, flags.chart_id)
          : RestoreFile(flags, *request);
  if (!restored.ok()) return restored.status();
  if (request->raises) {
    absl::FPrintF(
        stderr, "The revision is raised and earlier ones are compacted, so that clients reload.\n");
  } else if (!flags.is_bump_given) {
    absl::FPrintF(stderr,
                  "Note: the revision goes back to that of the snapshot, so later revisions "
                  "will be used again. If clients have seen any, restore all "
                  "members with --bump-revision 1000000000 --mark-compacted instead.\n");
  }
  // Scripts look for etcd's words.
  for (const server::InitialMember& member : request->members) {
    absl::FPrintF(stderr, "added member %s [%s]\n", member.name,
                  absl::StrJoin(member.peer_urls, " "));
  }
  Session::Write(absl::StrCat("Revision ", restored->revision, " restored to ", request->data_dir,
                              ": member ", absl::Hex(restored->identity.self.value), " of ",
                              request->members.size(), " of the new cluster ",
                              absl::Hex(restored->identity.cluster_id), "\n"));
  return absl::OkStatus();
}

// For the chart's init container, which runs again at each start of its pod. A variable selects
// this, because the chart also runs the images of releases that would refuse a new flag.
absl::Status RestoreOnce(const RestoreFlags& flags, const Arguments& arguments) {
  const std::string record = flags.data_dir + "/restored-as";
  if (pki::ReadPrivateFile(record).value_or("") == flags.chart_id) {
    Session::Write("This restore is done already, so the data stays as it is.\n");
    return absl::OkStatus();
  }
  // A new volume lacks the record, so the backup gets one too (restore_archive.h).
  const bool is_file = arguments.size() == 1 && !archive::IsArchiveUrl(arguments[0]);
  const std::string beside = is_file ? arguments[0] + ".restored-" + flags.chart_id : "";
  if (is_file && pki::ReadPrivateFile(beside).ok()) return RestoredBeforeError(beside);
  STELE_TRY(Restore(flags, arguments));
  if (is_file) pki::WritePrivateFile(beside, "").IgnoreError();  // the volume may be read-only
  return pki::WritePrivateFile(record, flags.chart_id);
}

Runner PrepareRestore(FlagSet& set) {
  auto flags = std::make_shared<RestoreFlags>();
  flags->Register(set);
  return [flags, &set](Session& session, const Arguments& arguments) {
    flags->is_bump_given = set.IsGiven("bump-revision");
    if (flags->data_dir.empty()) {
      flags->data_dir = flags->name + std::string(session.behavior().data_dir_suffix);
    }
    const char* const id = std::getenv("HELM_RESTORE_ID");  // NOLINT(concurrency-mt-unsafe)
    flags->chart_id = id == nullptr ? "" : id;
    flags->raises_files = !IsEtcdctl(session);
    return flags->chart_id.empty() ? Restore(*flags, arguments) : RestoreOnce(*flags, arguments);
  };
}

}  // namespace

std::vector<Command> SnapshotCommands() {
  return {
      {"snapshot save", "<file>", "Saves a backup of one member's store to a file",
       "  stele --endpoints=10.0.0.1:2379 snapshot save /backup/monday.snapshot\n"
       "  The file gets its name only once it is complete and verified. An interrupted transfer "
       "is\n"
       "  retried. --command-timeout does not apply.\n"
       "  stele snapshot save --data-dir /var/lib/stele/default /backup/stopped.snapshot\n"
       "  This needs no server, changes no data, and includes the entries that are only in the "
       "WAL.\n",
       PrepareSave},
      {"snapshot status", "<file>", "Verifies a backup and prints its revision, keys and size",
       "  stele snapshot status /backup/monday.snapshot -w table\n"
       "  HASH is the result of Maintenance/Hash at that revision; TOTAL KEYS counts versions,\n"
       "  including deletions.\n",
       [](FlagSet&) -> Runner { return Status; }, /*is_local=*/true},
      {"snapshot restore", "<file or url>",
       "Restores a backup into the data directory of a new cluster's member",
       "  stele snapshot restore monday.snapshot --name m1 --data-dir /var/lib/stele/m1 \\\n"
       "    --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380 \\\n"
       "    --initial-advertise-peer-urls http://10.0.0.1:2380\n"
       "  Every member of the new cluster is restored from the same file with the same members,\n"
       "  token and bump; then each is started with --name, --data-dir and its URLs.\n"
       "  stele snapshot restore s3://bucket/prod --to 2026-12-24T14:00:00Z --name m1 ...\n"
       "  This restores a point of a continuous backup. Each restore raises the revision unless\n"
       "  --bump-revision is given.\n",
       PrepareRestore, /*is_local=*/true},
      {"snapshot export", "<backup> <file>", "Converts a backup to a snapshot that etcd restores",
       "  stele snapshot export monday.snapshot monday.db\n"
       "  etcdutl snapshot restore monday.db --data-dir DIR --initial-cluster-token NEW\n"
       "  The snapshot has the keys with their history and revisions, leases, alarms, users and\n"
       "  roles.\n",
       [](FlagSet&) -> Runner { return Export; }, /*is_local=*/true},
  };
}

}  // namespace stele::cli
