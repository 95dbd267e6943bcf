#include "src/server/node/node.h"

#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/flags/tls_options.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDrainPatience = absl::Seconds(5);

}  // namespace

Node::Node(const Options* options) : common_{*options}, security_(&common_) {}

Node::~Node() { Stop(); }

absl::Status Node::Start(const std::function<bool()>& give_up) {
  absl::Status status = Open();
  if (!status.ok()) return status;
  MakeRecovery();
  status = storage_->WatchDisk(give_up);
  if (status.ok()) status = repair_->RecoverOrHeal(give_up);
  if (status.ok() && common_.options.force_new_cluster) status = storage_->ForceNewCluster(give_up);
  if (!status.ok()) return status;
  MakeRooms();
  status = listeners_->BindFronts(peers_->methods());
  if (status.ok()) status = listeners_->ServePeers();
  if (!status.ok()) return status;
  spdlog::info("caches and memtables use up to {} MiB", common_.memory_budget.cache_bytes() >> 20U);
  spdlog::info("member {:x} '{}' of cluster {:x} starts: term {}, log {} to {}, applied {}",
               member_id(), common_.options.name, replica_->cluster_id(), replica_->raft_term(),
               replica_->at_start().first_index.value, replica_->facts().last_index.load(),
               replica_->apply_loop().applied_index());
  threads_->peer_loop().Start();
  status = join_->SeekAdmissionOfOthers(give_up);
  if (absl::IsDataLoss(status)) repair_->EnterQuarantine(status);
  if (!status.ok()) return status;
  maintenance_->TellAlarms();
  lifecycle_.OnRaftRuns();
  threads_->Start();
  threads_->peer_loop().Post([this] {
    leadership_->Start();
    EverySecond();
  });
  maintenance_->Start();
  return absl::OkStatus();
}

// What is made is kept in the data directory, what is given is judged before that is touched.
absl::Status Node::Open() {
  const Options& options = common_.options;
  const bool makes_certificates = SignsForClients(options) || SignsForPeers(options);
  absl::Status status = makes_certificates ? absl::OkStatus() : security_.OpenTls();
  if (status.ok()) status = security_.LoadTokenSigner();
  if (status.ok()) status = security_.OpenAudit();
  if (!file_system_.Exists(options.data_dir + "/member")) {
    if (status.ok()) status = CheckIsNamed(options);
    if (status.ok()) status = DataDir::CheckPath(options.data_dir);
    if (status.ok()) status = CheckAddresses(options);
  }
  if (!status.ok()) return status;
  absl::StatusOr<std::unique_ptr<DataDir>> data_dir =
      DataDir::Open(&file_system_, options.data_dir);
  if (!data_dir.ok()) return data_dir.status();
  data_dir_ = *std::move(data_dir);
  return makes_certificates ? security_.OpenTls() : absl::OkStatus();
}

void Node::MakeRecovery() {
  const Options* const options = &common_.options;
  boot_ = std::make_unique<BootState>(&file_system_, data_dir_.get(), &lifecycle_);
  bootstrapper_ = std::make_unique<Bootstrapper>(options, security_.dialer(), boot_.get());
  MemberStorage::Outputs outputs;
  outputs.store_failed = [this](const absl::Status& status) { repair_->OnStoreFailure(status); };
  outputs.damaged = [this](const absl::Status& status) { repair_->EnterQuarantine(status); };
  outputs.disk_level = [this](DiskSpace::Level level) {
    if (lifecycle_.raft_runs()) maintenance_->OnDiskLevel(level);
  };
  storage_ = std::make_unique<MemberStorage>(
      MemberStorage::Surroundings{options, &common_.memory_budget, &file_system_, data_dir_.get(),
                                  &lifecycle_, boot_.get(), bootstrapper_.get()},
      std::move(outputs));
  const auto step_down = [this] {
    if (replica_->facts().is_leader) leadership_->LetAnotherLead("damaged");
  };
  repair_ = std::make_unique<Repair>(Repair::Surroundings{options, &common_.clock,
                                                          security_.dialer(), &lifecycle_,
                                                          boot_.get(), storage_.get(), step_down});
}

void Node::MakeRooms() {
  threads_ = std::make_unique<Threads>();
  replica_ = std::make_unique<Replica>(&common_, storage_.get());
  peers_ = std::make_unique<Peers>(Peers::Surroundings{
      &common_, security_.dialer(), &lifecycle_, boot_.get(), storage_.get(), threads_.get(),
      replica_.get(), [this] { StopWith(conflicts_->ConflictError()); }});
  PeerTransport* const transport = &peers_->transport();
  security_.MakeAuth(replica_.get());
  replica_->Connect(transport, transport, ReplicaOutputs());
  peers_->MakeMembership();
  conflicts_ = std::make_unique<ConflictWatch>(
      ConflictWatch::Surroundings{&common_, data_dir_.get(), &lifecycle_, boot_.get(),
                                  repair_.get(), replica_.get(), peers_.get()});
  leadership_ =
      std::make_unique<Leadership>(&common_, &threads_->peer_loop(), replica_.get(), transport);
  maintenance_ = std::make_unique<Maintenance>(
      Maintenance::Surroundings{&common_, &lifecycle_, storage_.get(), repair_.get(),
                                threads_.get(), replica_.get(), transport, leadership_.get()});
  join_ = std::make_unique<ClusterJoin>(ClusterJoin::Surroundings{
      &common_, security_.dialer(), &lifecycle_, boot_.get(), bootstrapper_.get(), replica_.get(),
      peers_.get(), conflicts_.get(), leadership_.get()});
  services_ = std::make_unique<ClientServices>(ClientServices::Surroundings{
      &common_, threads_.get(), replica_.get(), &security_, &peers_->membership(),
      leadership_.get(), maintenance_.get(), [this] { return Metrics(); }});
  peers_->MakeMethods(&maintenance_->state_watch());
  AttachThreads();
  listeners_ = std::make_unique<Listeners>(&common_, &security_, services_.get());
}

Replica::Outputs Node::ReplicaOutputs() {
  Replica::Outputs outputs;
  outputs.applied = [this](storage::ApplyOutput* output) {
    if (output->members_changed) peers_->OnMembersChanged();
    if (output->alarms_changed) maintenance_->TellAlarms();
    if (!output->state_checks.empty()) {
      maintenance_->state_watch().OnChecks(std::move(output->state_checks));
    }
    security_.OnAuthOutput(*output);
  };
  outputs.store_replaced = [this] {
    peers_->OnMembersChanged();
    maintenance_->TellAlarms();
    security_.OnStoreReplaced();
  };
  outputs.compacted = [this] { maintenance_->MakeRoomIfShort(); };
  outputs.store_failed = [this](const absl::Status& status) { repair_->OnStoreFailure(status); };
  outputs.leader_known = [this](bool known) {
    leadership_->OnLeaderKnown(known);
    maintenance_->OnDiskLevel(storage_->disk_space()->level());
  };
  outputs.superseded = [this] {
    threads_->peer_loop().Post([this] { conflicts_->OnSuperseded(); });
  };
  outputs.contradicted = [this](raft::Index committed) { conflicts_->StopContradicted(committed); };
  outputs.apply_here = [this] { threads_->pumps().apply.RunHere(); };
  outputs.wake_watch = [this] { threads_->pumps().watch.Wake(); };
  return outputs;
}

void Node::AttachThreads() {
  threads_->Attach({&replica_->raft_loop(), &replica_->apply_loop(), &replica_->reads(),
                    &replica_->watch_hub(), &replica_->lease_keeper(), storage_->disk_space(),
                    &maintenance_->scrub()});
  Threads::Pumps* const pumps = &threads_->pumps();
  storage_->store()->set_background(
      [files = &threads_->files()](auto task) { files->Post(std::move(task)); });
  replica_->raft_loop().set_wake([pumps] { pumps->raft.Wake(); });
  replica_->apply_loop().set_wake([pumps] { pumps->apply.Wake(); });
  replica_->lease_keeper().set_wake([pumps] { pumps->lease.Wake(); });
  replica_->reads().set_wakes([pumps] { pumps->raft.Wake(); }, [pumps] { pumps->reads.Wake(); });
}

// On the peer loop, which no disk keeps waiting.
void Node::EverySecond() {
  // The raft thread does so, too, and sooner, but not while a disk hangs: clients shall hear of it
  // and go elsewhere.
  replica_->proposals().ExpireOverdue();
  replica_->reads().OnTick();
  leadership_->LookForWayToLeader();
  conflicts_->WatchConflicts();
  threads_->peer_loop().RunAfter(absl::Seconds(1), [this] { EverySecond(); });
}

absl::Status Node::ServeClients(const std::function<bool()>& give_up) {
  absl::Status status = join_->PublishAttributes(give_up);
  if (status.ok()) status = join_->AwaitVote(give_up);
  if (status.ok()) status = repair_->ConcludeRepair();
  return status.ok() ? listeners_->ServeClients() : status;
}

void Node::Stop() {
  if (stopped_ || listeners_ == nullptr) return;
  stopped_ = true;
  *lifecycle_.stopping() = true;
  leadership_->TransferLeadership();
  if (lifecycle_.removed()) {
    // Nobody tells this member any more what becomes of what it asked for.
    replica_->proposals().Shutdown();
    replica_->reads().Shutdown();
  }
  replica_->watch_hub().EndAllStreams(StoppedError());
  listeners_->CloseClientPorts(kDrainPatience);
  replica_->proposals().Shutdown();
  replica_->reads().Shutdown();
  listeners_->CloseOtherPorts();
  threads_->peer_loop().Stop();
  threads_->Stop();
  peers_->Close();
  if (absl::Status status = replica_->apply_loop().Flush(); !status.ok()) {
    spdlog::error("the store could not be flushed: {}; the next start replays the log",
                  std::string(status.message()));
  }
  boot_->NoteStop(replica_->raft_loop().CloseLog());
}

MetricValues Node::Metrics() const {
  const RaftFacts& facts = replica_->facts();
  const std::shared_ptr<const storage::ReadView> view = replica_->View();
  MetricValues values;
  values.node = replica_->Status();
  values.extensive = common_.options.metrics == "extensive";
  values.is_leader = facts.is_leader;
  values.leader_changes = facts.leader_changes;
  values.commit_index = facts.commit_index;
  values.proposals_pending = replica_->proposals().waiting();
  values.proposals_failed = replica_->proposals().failed();
  values.reads_failed = replica_->reads().failed();
  values.slow_read_rounds = replica_->reads().slow_rounds();
  values.current_revision = view->current_revision();
  values.compact_revision = view->compact_revision();
  values.auth_revision = view->auth().revision();
  values.lease_renewals = replica_->lease_keeper().renewals();
  values.client_connections = listeners_->client_front().connection_count();
  values.quota_bytes = QuotaBytes(common_.options);
  values.raft_inbox = replica_->raft_loop().inbox_size();
  values.apply_inbox = replica_->apply_loop().inbox_size();
  values.disk_level = static_cast<std::uint64_t>(storage_->disk_space()->level());
  values.in_repair = boot_->in_repair();
  values.history_conflicts = peers_->history_guard().conflict_count();
  values.set_aside_directories = storage_->kept_data()->count();
  for (const etcdserverpb::AlarmMember& alarm : view->Alarms()) {
    ++(alarm.alarm() == etcdserverpb::NOSPACE ? values.space_alarms : values.corrupt_alarms);
  }
  values.state_checks_agreed = maintenance_->state_watch().agreed();
  values.scrub_rounds = maintenance_->scrub().rounds();
  values.scrub_bytes = maintenance_->scrub().bytes();
  values.limit_hits = common_.limit_hits.get();
  values.answer_bytes = common_.answer_memory->bytes();
  values.audit_lost = security_.audit_log() == nullptr ? 0 : security_.audit_log()->lost();
  if (security_.client_tls() != nullptr) {
    values.client_certificate_end = security_.client_tls()->CertificateEnd();
  }
  if (security_.peer_tls() != nullptr) {
    values.peer_certificate_end = security_.peer_tls()->CertificateEnd();
  }
  values.peers = peers_->transport().Values();
  values.raft = &replica_->raft_loop().meters();
  values.apply = &replica_->apply_loop().meters();
  values.api = maintenance_->api_meters();
  values.watch = &replica_->watch_hub().counters();
  values.health = &services_->http()->health_meters();
  values.methods = services_->methods();
  values.fronts = listeners_->client_front().Meters();
  return values;
}

}  // namespace stele::server
