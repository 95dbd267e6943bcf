#include "tests/sim/recovery/etcd_model.h"

#include <algorithm>
#include <vector>

#include "src/storage/member/data_dir.h"
#include "src/storage/replace_file.h"

namespace stele::sim {
namespace {

absl::Status CreateEtcdWal(storage::FileSystem* fs, const std::string& wal) {
  absl::Status status = fs->RemoveTree(wal);
  if (status.ok()) status = server::MakeDirs(fs, wal);
  if (!status.ok()) return status;
  return storage::ReplaceFile(fs, wal, "0000000000000000-0000000000000000.wal", "etcd's WAL");
}

}  // namespace

absl::Status LeaveEtcdFiles(storage::FileSystem* fs, const std::string& data_dir) {
  const std::string snap = data_dir + "/member/snap";
  absl::Status status = server::MakeDirs(fs, snap);
  if (status.ok()) status = storage::ReplaceFile(fs, snap, "db", "etcd's database");
  return status.ok() ? CreateEtcdWal(fs, data_dir + "/member/wal") : status;
}

absl::Status StartEtcd(storage::FileSystem* fs, const std::string& data_dir) {
  const std::string member = data_dir + "/member";
  const std::vector<std::string> names =
      fs->List(member + "/wal").value_or(std::vector<std::string>());
  const bool has_wal =
      std::ranges::any_of(names, [](const std::string& name) { return name.ends_with(".wal"); });
  absl::Status status = server::MakeDirs(fs, member + "/snap");
  if (status.ok()) status = fs->OpenForWrite(member + "/snap/db").status();
  if (status.ok() && !has_wal) status = CreateEtcdWal(fs, member + "/wal");
  if (status.ok()) status = fs->OpenForWrite(member + "/.touch").status();
  return status.ok() ? fs->Remove(member + "/.touch") : status;
}

}  // namespace stele::sim
