#include "src/features/import/import_check.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "fmt/format.h"
#include "src/features/import/import_advice.h"
#include "src/server/maintenance/disk_space.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/wal_dir.h"

namespace stele::server {
namespace {

// A running etcd may write to a file while it is read.
constexpr int kReadAttempts = 5;
constexpr std::size_t kV2KeysShown = 3;
constexpr char kKubeadmManifest[] = "/etc/kubernetes/manifests/etcd.yaml";

std::uint64_t RoundUpToMebibytes(std::uint64_t bytes) { return (bytes + (1U << 20U) - 1) >> 20U; }

struct SpaceNeed {
  std::string dir;
  std::uint64_t needed = 0;
  DiskSize disk;

  bool IsMet() const { return disk.available >= needed && !disk.lacks_inodes; }
  std::string Describe() const {
    if (disk.lacks_inodes && disk.available >= needed) return dir + " has too few free inodes";
    return fmt::format("{} has {} MiB free and needs {} MiB", dir, disk.available >> 20U,
                       RoundUpToMebibytes(needed));
  }
};

// Leaves out a disk that cannot be measured, which shows by other errors.
std::vector<SpaceNeed> SpaceNeeds(Disk* disk, const Options& options, std::uint64_t data_bytes) {
  const std::string member = options.data_dir + "/member";
  const std::string wal_dir = SeparateWalDir(options.wal_dir, options.data_dir);
  const absl::StatusOr<DiskSize> size = disk->Measure(member);
  if (!size.ok()) return {};
  std::vector<SpaceNeed> needs = {
      {member, data_bytes + DiskSpace::NeededForWrites(options.disk_reserve_bytes, size->total),
       *size}};
  if (!wal_dir.empty() && AreOnDifferentDevices(wal_dir, member)) {
    const absl::StatusOr<DiskSize> wal_size = disk->Measure(wal_dir);
    if (!wal_size.ok()) return needs;
    needs.push_back({wal_dir, 0, *wal_size});
  }
  // The WAL always has two segments.
  needs.back().needed += 2 * disk->LogOptions(needs.back().dir).segment_bytes;
  return needs;
}

std::string DescribeV2Keys(const std::vector<std::string>& keys) {
  std::vector<std::string> shown;
  for (std::size_t i = 0; i < std::min(keys.size(), kV2KeysShown); ++i) {
    shown.push_back(absl::Utf8SafeCEscape(keys[i]));
  }
  return fmt::format("{}{}", fmt::join(shown, ", "),
                     keys.size() > shown.size()
                         ? fmt::format(" and {} more", keys.size() - shown.size())
                         : std::string());
}

std::string ClusterVersion(const storage::BoltFile& database) {
  std::string version;
  const auto take = [&version](std::string_view key, std::string_view value) {
    if (key == "clusterVersion") version = value.substr(0, value.rfind('.'));
    return absl::OkStatus();
  };
  database.ForEach("cluster", take).IgnoreError();
  return version;
}

class ImportChecker {
 public:
  ImportChecker(Disk* disk, const Options& options)
      : disk_(disk), fs_(disk->files()), options_(options) {}

  ImportReport Run(const std::vector<std::string>& flag_warnings) {
    if (flag_warnings.empty()) Add("ok", "flags", "all are accepted");
    for (const std::string& warning : flag_warnings) Add("warn", "flags", warning);
    const absl::StatusOr<EtcdDir> etcd = Read();
    if (etcd.ok()) {
      CheckData(*etcd);
      CheckSpace(etcd->database.size());
      DescribeOutage(etcd->log.members_size());
    } else {
      Fail("files", etcd.status());
    }
    report_.text += report_.passed ? "This member can move to Stele.\n"
                                   : "This member cannot move to Stele yet.\n";
    return report_;
  }

 private:
  void Add(const char* verdict, const char* subject, const std::string& text) {
    report_.text += fmt::format("{:<5} {:<8} {}\n", verdict, subject, text);
  }

  void Fail(const char* subject, const absl::Status& status) {
    report_.passed = false;
    Add("FAIL", subject, std::string(status.message()));
  }

  static absl::Status WithRemedy(const absl::Status& status) {
    return {status.code(),
            fmt::format("{}. {}", std::string(status.message()), ImportAdvice::Remedy(status))};
  }

  absl::StatusOr<EtcdDir> Read() const {
    const std::string& dir = options_.data_dir;
    const absl::Status listed = fs_->List(dir + "/member").status();
    if (!listed.ok() && !absl::IsNotFound(listed)) return listed;
    if (DataDir::HoldsOwnData(fs_, dir) || DataDir::IsSwitching(fs_, dir) ||
        DataDir::Resolve(fs_, dir) != dir) {
      return absl::AlreadyExistsError(dir + " already holds data of Stele");
    }
    if (!DataDir::HoldsEtcdData(fs_, dir)) {
      return absl::NotFoundError(dir + " has no data of etcd: name the directory above `member`");
    }
    const EtcdPaths paths = EtcdPaths::Of(dir, options_.wal_dir);
    const bool is_running = absl::IsAborted(LockEtcdDir(fs_, paths).status());
    for (int attempt = 1;; ++attempt) {
      absl::StatusOr<EtcdDir> etcd = ReadEtcdDir(fs_, paths, is_running);
      if (etcd.ok()) return etcd;
      if (attempt == kReadAttempts) return WithRemedy(etcd.status());
    }
  }

  void CheckData(const EtcdDir& etcd) {
    const std::string version = ClusterVersion(etcd.database);
    if (version == "3.4" || version == "3.5" || version == "3.6") {
      Add("ok", "version", "etcd " + version);
    } else {
      Add("warn", "version",
          fmt::format("etcd {}: the import is tested with 3.4 to 3.6, so try it on a copy first",
                      version.empty() ? "of an unknown version" : absl::CEscape(version)));
    }
    const absl::Status movable = CheckEtcdFilesCanMove(options_.data_dir + "/member");
    if (!movable.ok()) {
      Fail("files", movable);
    } else if (etcd.is_changing_members) {
      Fail("files", absl::FailedPreconditionError("a membership change is not committed yet"));
    } else {
      Add("ok", "files",
          fmt::format("member {:x}, one of {}; the WAL is intact up to entry {}",
                      etcd.log.member_id(), etcd.log.members_size(), etcd.log.last_index()));
    }
    if (const absl::Status v2 = CheckV2Keys(etcd, options_); !v2.ok()) {
      Fail("v2 keys", WithRemedy(v2));
    } else if (etcd.v2_keys.empty()) {
      Add("ok", "v2 keys", "none");
    } else {
      Add("warn", "v2 keys", "these will be left behind: " + DescribeV2Keys(etcd.v2_keys));
    }
  }

  void CheckSpace(std::uint64_t database_bytes) {
    for (const SpaceNeed& need : SpaceNeeds(disk_, options_, database_bytes)) {
      if (need.IsMet()) {
        Add("ok", "space", need.Describe());
      } else {
        Fail("space", WithRemedy(absl::ResourceExhaustedError(need.Describe())));
      }
    }
  }

  void DescribeOutage(int members) {
    if (members > 1) {
      Add("warn", "cluster",
          fmt::format("changing the image or program is not a rolling change, because Stele cannot "
                      "join members of etcd: stop all {} members, and then start them with Stele",
                      members));
    }
    if (IsOfKubeadm(options_, fs_->ReadAll(kKubeadmManifest).value_or(""))) {
      Add("ok", "kubeadm", "to move without an outage, run `stele migrate kubeadm` instead");
    }
  }

  Disk* const disk_;
  storage::FileSystem* const fs_;
  const Options& options_;
  ImportReport report_;
};

}  // namespace

absl::Status CheckV2Keys(const EtcdDir& etcd, const Options& options) {
  if (etcd.v2_keys.empty() || options.import_etcd_drop_v2_keys) return absl::OkStatus();
  return absl::UnimplementedError("keys were written through the v2 API, which Stele lacks: " +
                                  DescribeV2Keys(etcd.v2_keys));
}

absl::Status CheckSpaceForImport(Disk* disk, const Options& options, std::uint64_t data_bytes) {
  for (const SpaceNeed& need : SpaceNeeds(disk, options, data_bytes)) {
    if (!need.IsMet()) return absl::ResourceExhaustedError(need.Describe());
  }
  return absl::OkStatus();
}

// The usual /var/lib/etcd alone proves nothing, because other installations use it too.
bool IsOfKubeadm(const Options& options, const std::string& manifest) {
  const std::string data_dir(absl::StripSuffix(options.data_dir, "/"));
  return absl::StrContains(options.cert_file, "/kubernetes/pki/etcd/") ||
         absl::StrContains(manifest, "- --data-dir=" + data_dir + "\n");
}

ImportReport CheckImport(Disk* disk, const Options& options,
                         const std::vector<std::string>& flag_warnings) {
  return ImportChecker(disk, options).Run(flag_warnings);
}

}  // namespace stele::server
