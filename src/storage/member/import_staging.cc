#include "src/storage/member/import_staging.h"

#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/engine/rocks_options.h"
#include "src/storage/etcd/imported_state.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/import_record.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/new_member.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/replace_file.h"

namespace stele::server {
namespace {

constexpr char kRefusalName[] = "refused";

NewMember NewMemberOf(const ImportedMember& imported) {
  NewMember member;
  member.plan.identity = imported.identity;
  for (const stelepb::MemberRecord& each : imported.state.members()) {
    member.plan.members.push_back(each);
    raft::ConfState& conf = member.plan.conf_state;
    (each.is_learner() ? conf.learners : conf.voters).push_back({each.id()});
  }
  member.id_salt = SaltOfImport(imported.state.origin());
  member.wal_dir = imported.wal_dir;
  return member;
}

}  // namespace

std::string ImportStaging::PathIn(const std::string& etcd_data_dir) {
  return etcd_data_dir + "/member/importing";
}

ImportStaging::ImportStaging(Disk* disk, const std::string& etcd_data_dir)
    : disk_(disk),
      fs_(disk->files()),
      etcd_data_dir_(etcd_data_dir),
      path_(PathIn(etcd_data_dir)) {}

ImportStaging::~ImportStaging() {
  store_.reset();
  RemoveWithWal(fs_, member_dir()).IgnoreError();
  fs_->Remove(path_).IgnoreError();  // it stays if it has a refusal
}

absl::StatusOr<std::unique_ptr<ImportStaging>> ImportStaging::Begin(
    Disk* disk, const std::string& etcd_data_dir) {
  std::unique_ptr<ImportStaging> staging(new ImportStaging(disk, etcd_data_dir));
  storage::FileSystem* const fs = disk->files();
  const std::string of_last_release = DataDir::NestedIn(etcd_data_dir) + ".importing";
  for (const std::string& dir : {of_last_release, staging->path_}) {
    const absl::StatusOr<std::string> refusal = fs->ReadAll(dir + "/" + kRefusalName);
    if (refusal.ok()) return absl::FailedPreconditionError(*refusal);
    if (!absl::IsNotFound(refusal.status())) return refusal.status();
    STELE_TRY(RemoveWithWal(fs, dir + "/member"));
    STELE_TRY(fs->RemoveTree(dir));
  }
  STELE_TRY(staging->EmptyStore());
  return staging;
}

absl::Status ImportStaging::EmptyStore() {
  store_.reset();
  STELE_TRY(RemoveWithWal(fs_, member_dir()));
  STELE_TRY(MakeDirs(fs_, NewStoreDir(member_dir())));
  storage::RocksEngineOptions options;
  options.block_cache_bytes = std::size_t{8} << 20U;  // every block is read once at most
  Disk::OpenedEngine store = disk_->OpenStore(NewStoreDir(member_dir()), options);
  if (!store.ok()) return store.status();
  store_ = *std::move(store);
  return absl::OkStatus();
}

absl::Status ImportStaging::Refuse(const std::string& message) {
  return storage::ReplaceFile(fs_, path_, kRefusalName, message);
}

absl::Status ImportStaging::Complete(const ImportedMember& member) {
  absl::Status status = member.has_state
                            ? storage::AdoptImport(member.state, store_.get())
                            : storage::AdoptImportedMembers(member.state, store_.get());
  store_.reset();
  const stelepb::ImportOrigin& origin = member.state.origin();
  raft::EntryId start;
  stelepb::BootRecord boot;
  if (member.has_state) {
    start = {{origin.last_index()}, {origin.term()}};
  } else {
    // Otherwise members without the state could elect one of themselves.
    boot.mutable_vote_floor()->set_term(origin.term());
    boot.mutable_vote_floor()->set_last_term(origin.term());
    boot.mutable_vote_floor()->set_last_index(origin.last_index());
  }
  if (status.ok()) {
    status = CompleteMemberDir(disk_, member_dir(), NewMemberOf(member), start, boot);
  }
  if (!status.ok()) return status;
  return BeginImportSwitch(fs_, etcd_data_dir_ + "/member", member_dir(), member.wal_dir,
                           member.fingerprint);
}

}  // namespace stele::server
