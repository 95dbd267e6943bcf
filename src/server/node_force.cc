// --force-new-cluster: what one member has becomes a cluster of one, when the others are lost for
// good (docs/backup.md).
#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/member/new_member.h"
#include "src/member/replay_log.h"
#include "src/server/node.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/engine/rocks_engine.h"

namespace stele::server {
namespace {

// Brings the store in `dir` to the end of the log. Nobody else is left who could say otherwise, and
// what was acknowledged may be committed without this member having heard of it.
absl::Status ApplyAll(const storage::LogStore& log, const std::string& dir) {
  const auto engine = storage::OpenRocksEngine(dir, {});
  if (!engine.ok()) return engine.status();
  const auto machine = storage::StateMachine::Open(engine->get(), {});
  if (!machine.ok()) return machine.status();
  absl::Status replayed = ReplayLog(log, log.last_index(), machine->get());
  return replayed.ok() ? (*engine)->Flush() : replayed;
}

}  // namespace

// The member as the only one of a new cluster.
InitialMember Node::OnlyMember() const {
  InitialMember self{options_.name, options_.initial_advertise_peer_urls};
  const bool told = options_.Given("initial-advertise-peer-urls") || options_.from_file;
  for (const stelepb::MemberRecord& member : store_->View()->Members()) {
    if (told || member.id() != identity_.self.value || member.peer_urls().empty()) continue;
    self.peer_urls = {member.peer_urls().begin(), member.peer_urls().end()};
  }
  std::sort(self.peer_urls.begin(), self.peer_urls.end());
  return self;
}

// After Recover. The data stays as it is until the new member's is complete.
absl::Status Node::ForceNewCluster(const std::function<bool()>& give_up) {
  if (boot_.forced()) {
    spdlog::warn("--force-new-cluster has done its work: remove the flag");
    return absl::OkStatus();
  }
  NewMember member;
  member.forced = true;
  member.id_salt = fmt::format(" forced {:016x}{:016x}", RandomBits(), RandomBits());
  const InitialMember self = OnlyMember();
  member.plan = PlanFounding({self}, self.name, options_.initial_cluster_token, member.id_salt);
  const std::string dir = data_dir_->restoring();
  absl::Status status = file_system_.CreateDir(dir);
  if (status.ok()) status = file_system_.CreateDir(dir + "/store");
  if (status.ok()) status = store_->engine().Checkpoint(NewStoreDir(dir));
  if (status.ok()) status = ApplyAll(*log_, NewStoreDir(dir));
  if (status.ok()) status = MakeNewMember(&file_system_, dir, member);
  // The new member keeps a reserve of its own.
  if (status.ok() && file_system_.Exists(data_dir_->reserve())) {
    status = file_system_.Remove(data_dir_->reserve());
  }
  const raft::Index last = log_->last_index();
  const PeerIdentity former = identity_;
  log_.reset();
  store_.reset();
  if (status.ok()) status = data_dir_->PutRestoredInPlace();
  if (!status.ok()) return Prefix("--force-new-cluster: ", status);
  status = WatchDisk(give_up);
  if (status.ok()) status = Recover();
  if (!status.ok()) return status;
  spdlog::warn(
      "--force-new-cluster: member {:x} of cluster {:x}, with all it had up to entry {}, is now "
      "the "
      "only member {:x} of the new cluster {:x}; its former data is in {}/former",
      former.self.value, former.cluster_id, last.value, identity_.self.value, identity_.cluster_id,
      options_.data_dir);
  return absl::OkStatus();
}

}  // namespace stele::server
