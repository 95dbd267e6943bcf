#include "src/storage/member/new_member.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "src/storage/engine/rocks_options.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/replace_file.h"
#include "src/storage/state_machine/history.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {
namespace {

// The first segment holds little more than where the log begins; the next ones are as large as
// usual.
constexpr std::uint64_t kSegmentBytes = std::uint64_t{4} << 20U;

absl::StatusOr<raft::EntryId> RewriteStore(Disk* disk, const std::string& dir, NewMember* member) {
  const auto engine = disk->OpenStore(dir, {});
  if (!engine.ok()) return engine.status();
  const absl::StatusOr<stelepb::History> parent = storage::ReadHistory(*(*engine)->Snapshot());
  if (!parent.ok()) return parent.status();
  member->id_salt = WithParent(member->id_salt, parent->id());
  return storage::Refound(engine->get(), member->plan.members, member->jump,
                          member->forced ? storage::Following::kGoesOn : storage::Following::kEnds);
}

absl::StatusOr<storage::LogEnd> MakeLog(Disk* disk, const std::string& member_dir,
                                        const NewMember& member, raft::EntryId last) {
  if (absl::Status made = MakeWalDir(disk->files(), member.wal_dir); !made.ok()) return made;
  storage::LogStoreOptions options = disk->LogOptions(member_dir);
  options.segment_bytes = std::min(options.segment_bytes, kSegmentBytes);
  const auto log = CreateWal(disk->files(), member_dir, member.wal_dir,
                             {{member.plan.identity.cluster_id, member.plan.identity.self.value},
                              {last, member.plan.conf_state},
                              options});
  if (!log.ok()) return log.status();
  if (member.term_min > last.term) {
    raft::HardState state = (*log)->hard_state();
    state.term = member.term_min;
    absl::Status status = (*log)->Append(state, {});
    if (status.ok()) status = (*log)->Sync();
    if (!status.ok()) return status;
  }
  return (*log)->end();
}

stelepb::BootRecord BootRecordOf(const NewMember& member, const storage::LogEnd& log_end,
                                 stelepb::BootRecord boot) {
  boot.set_cluster_id(member.plan.identity.cluster_id);
  boot.set_member_id(member.plan.identity.self.value);
  boot.mutable_members()->Assign(member.plan.members.begin(), member.plan.members.end());
  boot.mutable_founders()->Assign(member.plan.members.begin(), member.plan.members.end());
  boot.set_log_segment(log_end.segment);
  boot.set_log_offset(log_end.offset);
  boot.set_id_salt(member.id_salt);
  boot.set_forced(member.forced);
  return boot;
}

}  // namespace

std::string NewStoreDir(const std::string& member_dir) {
  return member_dir + "/store/" + kFirstStoreName;
}

absl::Status PutNewStoreInForce(storage::FileSystem* fs, const std::string& member_dir) {
  if (absl::Status synced = fs->SyncDir(NewStoreDir(member_dir)); !synced.ok()) return synced;
  return storage::ReplaceFile(fs, member_dir + "/store", kStorePointerName,
                              std::string(kFirstStoreName) + "\n");
}

absl::Status MakeNewMember(Disk* disk, const std::string& member_dir, NewMember member) {
  const absl::StatusOr<raft::EntryId> last = RewriteStore(disk, NewStoreDir(member_dir), &member);
  if (!last.ok()) return last.status();
  stelepb::BootRecord boot;
  boot.set_newly_restored(true);
  return CompleteMemberDir(disk, member_dir, member, *last, std::move(boot));
}

absl::Status CompleteMemberDir(Disk* disk, const std::string& member_dir, const NewMember& member,
                               raft::EntryId last, stelepb::BootRecord boot) {
  storage::FileSystem* const fs = disk->files();
  absl::Status status = PutNewStoreInForce(fs, member_dir);
  if (!status.ok()) return status;
  const absl::StatusOr<storage::LogEnd> log_end = MakeLog(disk, member_dir, member, last);
  if (!log_end.ok()) return log_end.status();
  status = WriteBootRecord(fs, member_dir, BootRecordOf(member, *log_end, std::move(boot)));
  return status.ok() ? fs->SyncDir(member_dir) : status;
}

}  // namespace stele::server
