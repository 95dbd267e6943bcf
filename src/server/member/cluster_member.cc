#include "src/server/member/cluster_member.h"

#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/membership/cluster_settings.h"
#include "src/server/recovery/moved_member.h"
#include "src/server/recovery/returning_member.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr int kAdviceAfterSeconds = 30;
constexpr int kAdviceEverySeconds = 600;

}  // namespace

ClusterMember::ClusterMember(Dependencies deps)
    : deps_(std::move(deps)),
      lifecycle_(*deps_.lifecycle),
      network_(&deps_.common->options, deps_.network),
      boot_(deps_.disk->files(), deps_.data_dir, &lifecycle_),
      start_{deps_.common->options,
             DiscoveryOf(deps_.common->options),
             &deps_.common->host,
             deps_.disk->files(),
             deps_.data_dir,
             &network_,
             &boot_,
             deps_.open_peer_port},
      storage_(
          {&deps_.common->options, &deps_.common->memory_budget, &deps_.common->host, deps_.disk,
           deps_.data_dir, &lifecycle_, &boot_, [this] { return bootstrapper_.Begin(give_up_); }},
          StorageOutputs()),
      threads_(&deps_.common->host, &network_.loop()) {
  const auto step_down = [this] {
    if (replica_->facts().is_leader) leadership_->LetAnotherLead("damaged");
  };
  repair_ = std::make_unique<Repair>(
      Repair::Dependencies{&deps_.common->options, &deps_.common->host, &network_, &lifecycle_,
                           &boot_, &storage_, step_down});
}

MemberStorage::Outputs ClusterMember::StorageOutputs() {
  MemberStorage::Outputs outputs;
  outputs.store_failed = [this](const absl::Status& status) { repair_->OnStoreFailure(status); };
  outputs.damaged = [this](const absl::Status& status) { repair_->EnterQuarantine(status); };
  outputs.disk_level = [this](DiskSpace::Level level) {
    if (lifecycle_.raft_runs()) maintenance_->OnDiskLevel(level);
  };
  return outputs;
}

absl::Status ClusterMember::Recover(const std::function<bool()>& give_up) {
  give_up_ = give_up;
  absl::Status status = storage_.WatchDisk(give_up);
  const bool forces = status.ok() && guard_.Forces();
  if (status.ok()) status = repair_->RecoverOrHeal(forces, give_up);
  if (status.ok() && forces) status = storage_.ForceNewCluster(give_up);
  give_up_ = nullptr;
  return status;
}

absl::Status ClusterMember::CheckData() {
  absl::Status status = guard_.CheckOwnData();
  if (status.ok()) MakeParts();
  return status;
}

absl::Status ClusterMember::Attach(Feature* feature) {
  STELE_CHECK(replica_ != nullptr && !lifecycle_.raft_runs());
  absl::Status status = feature->Attach(this);
  if (status.ok()) features_.push_back(feature);
  return status;
}

BlockingReplica ClusterMember::blocking_replica() const {
  return {replica_.get(), &replica_->reads(), &replica_->proposals(), &peers_->membership(),
          &deps_.common->host};
}

void ClusterMember::MakeParts() {
  const Common* const common = deps_.common;
  replica_ = std::make_unique<Replica>(common, &storage_);
  peers_ = std::make_unique<Peers>(Peers::Dependencies{
      common, &network_, &lifecycle_, &boot_, &storage_, &threads_, replica_.get(),
      [this] { lifecycle_.StopWith(conflicts_->ConflictError()); }});
  PeerTransport* const transport = &peers_->transport();
  replica_->Connect(transport, transport, ReplicaOutputs());
  peers_->MakeMembership();
  conflicts_ = std::make_unique<ConflictWatch>(ConflictWatch::Dependencies{
      common, deps_.data_dir, &lifecycle_, &boot_, repair_.get(), replica_.get(), peers_.get()});
  leadership_ = std::make_unique<Leadership>(common, &threads_.peer_loop(), replica_.get());
  service_ =
      std::make_unique<ServiceMonitor>(common, &threads_.peer_loop(), replica_.get(), transport);
  maintenance_ = std::make_unique<Maintenance>(
      Maintenance::Dependencies{common, &lifecycle_, &storage_, repair_.get(), &threads_,
                                replica_.get(), transport, leadership_.get()});
  join_ = std::make_unique<ClusterJoin>(ClusterJoin::Dependencies{
      common, &network_, &lifecycle_, &boot_, &bootstrapper_, &guard_, &storage_, replica_.get(),
      peers_.get(), conflicts_.get(), leadership_.get()});
  peers_->MakeMethods(&maintenance_->state_watch());
  AttachThreads();
}

Replica::Outputs ClusterMember::ReplicaOutputs() {
  Replica::Outputs outputs;
  outputs.applied = [this](storage::ApplyOutput* output) {
    if (output->members_changed) peers_->OnMembersChanged();
    if (output->settings_changed) OnSettingsChanged();
    if (output->alarms_changed) maintenance_->TellAlarms();
    if (!output->state_checks.empty()) {
      maintenance_->state_watch().OnChecks(std::move(output->state_checks));
    }
    Tell(&Feature::OnApplied, *output);
    if (output->settings_changed) Tell(&Feature::OnSettingsChanged);
  };
  outputs.store_replaced = [this] {
    peers_->OnMembersChanged();
    OnSettingsChanged();
    maintenance_->TellAlarms();
    Tell(&Feature::OnStoreReplaced);
    Tell(&Feature::OnSettingsChanged);
  };
  outputs.compacted = [this] { maintenance_->OnCompacted(); };
  outputs.store_failed = [this](const absl::Status& status) { repair_->OnStoreFailure(status); };
  outputs.log_failed = [this](const absl::Status& status) { lifecycle_.FailStop(status); };
  outputs.leader_known = [this](bool known) {
    service_->OnLeaderChanged();
    if (known) leadership_->OnLeaderKnown();
    maintenance_->OnDiskLevel(storage_.disk_space()->level());
  };
  outputs.probed = [this](std::uint64_t id, raft::Index commit) { service_->OnProbed(id, commit); };
  outputs.superseded = [this] {
    threads_.peer_loop().Post([this] { conflicts_->OnSuperseded(); });
  };
  outputs.contradicted = [this](raft::Index committed) { conflicts_->StopContradicted(committed); };
  outputs.apply_here = [this] { threads_.pumps().apply->RunHere(); };
  outputs.wake_watch = [this] { threads_.pumps().watch->Wake(); };
  return outputs;
}

void ClusterMember::OnSettingsChanged() {
  replica_->proposals().FollowApplyRules(*replica_->View(), replica_->member_id());
  leadership_->OnSettingsChanged();
  peers_->FollowFinalization();
}

void ClusterMember::AttachThreads() {
  threads_.Attach({&replica_->raft_loop(), &replica_->raft_loop().wal(), &replica_->apply_loop(),
                   &replica_->reads(), &replica_->watch_hub(), &replica_->lease_keeper(),
                   storage_.disk_space(), &maintenance_->scrub()});
  Threads::Pumps* const pumps = &threads_.pumps();
  storage_.store()->set_background(
      [files = &threads_.files()](auto task) { files->Post(std::move(task)); });
  replica_->raft_loop().set_wake([pumps] { pumps->raft->Wake(); });
  replica_->raft_loop().wal().set_wakes([pumps] { pumps->wal->Wake(); },
                                        [this] { replica_->raft_loop().Post(WalDoneInput{}); });
  replica_->apply_loop().set_wake([pumps] { pumps->apply->Wake(); });
  replica_->lease_keeper().set_wake([pumps] { pumps->lease->Wake(); });
  replica_->reads().set_wakes([pumps] { pumps->raft->Wake(); }, [pumps] { pumps->reads->Wake(); });
}

// On the peer loop, which no disk keeps waiting.
void ClusterMember::EverySecond() {
  // The Raft loop does so, too, but in a single member it waits for the disk.
  replica_->proposals().ExpireOverdue();
  replica_->reads().OnTick();
  service_->EverySecond();
  conflicts_->WatchConflicts();
  leadership_->EverySecond();
  Tell(&Feature::EverySecond);
  maintenance_->HandOverIfShort();
  AdviseIfLeaderless();
  threads_.peer_loop().RunAfter(absl::Seconds(1), [this] { EverySecond(); });
}

void ClusterMember::AdviseIfLeaderless() {
  leaderless_seconds_ = service_->ReachesLeader() ? 0 : leaderless_seconds_ + 1;
  if (leaderless_seconds_ % kAdviceEverySeconds != kAdviceAfterSeconds) return;
  // The advice looks at the data directory.
  threads_.files().Post([this] { spdlog::warn("{}", storage_.advice().NoQuorum()); });
}

absl::Status ClusterMember::Join(const std::function<bool()>& give_up) {
  spdlog::info("member {:x} '{}' of cluster {:x} starts: term {}, log {} to {}, applied {}",
               replica_->member_id(), deps_.common->options.name, replica_->cluster_id(),
               replica_->raft_term(), replica_->at_start().first_index.value,
               replica_->facts().last_index.load(), replica_->apply_loop().applied_index());
  WarnIfMoved(deps_.common->options, boot_.members(), replica_->identity().self);
  threads_.peer_loop().Start();
  absl::Status status = join_->SeekAdmissionOfOthers(give_up);
  if (absl::IsDataLoss(status)) repair_->EnterQuarantine(status);
  if (!status.ok()) return status;
  maintenance_->TellAlarms();
  lifecycle_.OnRaftRuns();
  threads_.Start();
  threads_.peer_loop().Post([this] { EverySecond(); });
  peers_->link_monitor().Start();
  maintenance_->Start();
  Tell(&Feature::OnRaftRuns);
  return absl::OkStatus();
}

absl::Status ClusterMember::AwaitReady(const std::function<bool()>& give_up) {
  absl::Status status = join_->PublishAttributes(give_up);
  if (status.ok()) status = join_->AwaitVote(give_up);
  if (status.ok()) status = join_->AwaitApplyOutputs(give_up);
  if (status.ok()) service_->Start();
  if (status.ok()) status = repair_->ConcludeRepair();
  return status.ok() ? PrepareFeatures(give_up) : status;
}

absl::Status ClusterMember::PrepareFeatures(const std::function<bool()>& give_up) {
  for (absl::Status logged;;) {
    absl::Status status;
    for (Feature* const feature : features_) {
      status = feature->Prepare();
      if (status.ok()) continue;
      if (feature->IsFinal(status)) return status;
      break;
    }
    if (status.ok()) return status;
    if (std::exchange(logged, status) != status) {
      spdlog::warn("cannot set up the cluster: {}; retrying", std::string(status.message()));
    }
    if (give_up()) return absl::CancelledError("asked to stop");
    deps_.common->host.Sleep(absl::Milliseconds(200));
  }
}

bool ClusterMember::Return(const std::function<bool()>& give_up) {
  const Options& options = deps_.common->options;
  const bool waits = options.replicas > 0 ||
                     (storage_.store() != nullptr &&
                      ClusterSettings::Read(*storage_.View()).policy.replace_after_ms() > 0);
  return AskToReturn({&options, &deps_.common->host, &network_, &boot_, waits}, give_up);
}

std::string ClusterMember::RemovedMessage() const {
  return fmt::format("member {:x}: the member has been permanently removed from the cluster. {}",
                     storage_.identity().self.value, storage_.advice().JoinOrRestore());
}

void ClusterMember::Stop(const std::function<void()>& close_client_ports,
                         const std::function<void()>& close_other_ports) {
  Tell(&Feature::Stop);
  *lifecycle_.stopping() = true;
  leadership_->TransferLeadership();
  if (lifecycle_.removed()) {
    // Nobody tells this member any more what becomes of what it asked for.
    replica_->proposals().Shutdown();
    replica_->reads().Shutdown();
  }
  replica_->watch_hub().EndAllStreams(StoppedError());
  close_client_ports();
  Tell(&Feature::OnDrained);
  replica_->proposals().Shutdown();
  replica_->reads().Shutdown();
  close_other_ports();
  threads_.peer_loop().Stop();
  storage::LogEnd log_end;
  threads_.Stop([&] { log_end = replica_->raft_loop().CloseLog(); });
  peers_->Close();
  if (absl::Status status = replica_->apply_loop().Flush(); !status.ok()) {
    spdlog::error("the store could not be flushed: {}; the next start replays the WAL",
                  std::string(status.message()));
  }
  boot_.NoteStop(log_end);
}

}  // namespace stele::server
