#include "src/server/node/node.h"

#include <utility>

#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/client_files.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/server/enrolment/initial_auth.h"
#include "src/server/enrolment/secure_start.h"
#include "src/server/flags/feature_gates.h"
#include "src/server/flags/tls_options.h"
#include "src/server/follow/grpc_source.h"
#include "src/server/import/etcd_import.h"
#include "src/server/node/backup.h"
#include "src/server/node/declared_state.h"
#include "src/server/node/following.h"
#include "src/server/node/full_budgets.h"
#include "src/server/node/latency_monitor.h"
#include "src/server/node/scale_down.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDrainPatience = absl::Seconds(5);

}  // namespace

Node::Node(const Options* options, Host* host, MemberPki* pki)
    : common_{*options, *host}, pki_(pki), security_(&common_) {}

Node::~Node() { Stop(); }

absl::StatusOr<ClusterMember*> Node::MakeMember(const std::function<bool()>& give_up) {
  absl::Status status = Open();
  if (status.ok() && data_dir_->KeepsEtcdFiles()) {
    status = AwaitEtcdStopped(common_.options, &file_system_, data_dir_->member(),
                              *security_.dialer(), give_up);
  }
  if (!status.ok()) return status;
  network_ = std::make_unique<GrpcPeerNetwork>(security_.dialer());
  member_ = std::make_unique<ClusterMember>(ClusterMember::Dependencies{
      &common_, &disk_, network_.get(), data_dir_.get(), &lifecycle_,
      [this](const MethodRows* methods) { return OpenEmptyPeerPort(methods); },
      pki_ != nullptr && pki_->state().is_founding()});
  return member_.get();
}

absl::Status Node::ServePeers() {
  declared_ = std::make_unique<DeclaredState>(&common_.options, member_.get());
  AttachProtection();
  absl::Status status = MakeFollower();
  if (!status.ok()) return status;
  security_.MakeAuth(&member_->replica());
  latency_ = std::make_unique<LatencyMonitor>(&common_, member_.get());
  backup_ = std::make_unique<Backup>(&common_, &disk_, member_.get(), pki_);
  services_ = std::make_unique<ClientServices>(ClientServices::Dependencies{
      &common_, &member_->threads(), &member_->replica(), &security_,
      &member_->peers().membership(), member_->service().leader_bound_streams(),
      &member_->maintenance(), [this] { return Metrics(); }, &backup_->reader(),
      &follower_->forwarder(), pki_ != nullptr,
      [this] { return member_->storage().disk_space()->level() != DiskSpace::Level::kEnough; }});
  listeners_ = std::make_unique<Listeners>(&common_, &security_, services_.get(),
                                           [this] { return latency_->commit_time(); });
  AttachQuotas();
  if (pki_ != nullptr) {
    AddFetchKeysMethod(pki_, member_->peers().mutable_methods());
    join_port_ = std::make_unique<JoinPort>(pki_, member_->blocking_replica(), network_.get());
    status = join_port_->Bind(common_.options);
  }
  if (status.ok()) status = listeners_->BindFronts(member_->peers().methods());
  if (status.ok()) status = listeners_->ServePeers();
  if (!status.ok()) return status;
  spdlog::info("caches and memtables use up to {} MiB", common_.memory_budget.cache_bytes() >> 20U);
  return absl::OkStatus();
}

// What is made is kept in the data directory, what is given is judged before that is touched.
absl::Status Node::Open() {
  const Options& options = common_.options;
  const bool makes_certificates = SignsForClients(options) || SignsForPeers(options);
  absl::Status status = makes_certificates ? absl::OkStatus() : security_.OpenTls();
  if (status.ok()) status = security_.LoadTokenSigner();
  if (status.ok()) status = security_.OpenAudit();
  if (status.ok() && !options.initial_root_password_file.empty()) {
    const absl::StatusOr<std::string> hash =
        HashPasswordFile(options.initial_root_password_file, static_cast<int>(options.bcrypt_cost));
    status = Prefix("--initial-root-password-file: ", hash.status());
    root_password_hash_ = hash.value_or("");
  }
  if (!file_system_.Exists(options.data_dir + "/member")) {
    if (status.ok()) status = CheckIsNamed(options);
    if (status.ok()) status = DataDir::CheckPath(options.data_dir);
    if (status.ok()) status = CheckAddresses(options);
  }
  if (!status.ok()) return status;
  STELE_TRY_ASSIGN(data_dir_, DataDir::Open(&file_system_, options.data_dir));
  return makes_certificates ? security_.OpenTls() : absl::OkStatus();
}

absl::Status Node::ServeClients() {
  protection_->Watch();
  declared_->Watch();
  absl::Status status = join_port_ != nullptr ? join_port_->Serve() : absl::OkStatus();
  if (status.ok()) status = listeners_->ServeClients();
  if (status.ok()) latency_->Start();
  return status;
}

absl::Status Node::MakeFollower() {
  const auto source_id = [this] {
    return member_->replica().View()->follow().plan().source_cluster_id();
  };
  STELE_TRY_ASSIGN(
      source_, OpenGrpcSource({&common_.options, &file_system_, data_dir_->store(), source_id,
                               member_->replica().cluster_id(), common_.memory_budget.read_bytes}));
  follower_ = AttachFollower(common_, member_.get(), source_.get());
  member_->maintenance().CompactThrough(&follower_->forwarder());
  return absl::OkStatus();
}

// What must be in the store before the first client is served.
absl::Status Node::PrepareCluster() {
  absl::Status status = protection_->Prepare();
  if (!status.ok() || pki_ == nullptr) return status;
  status = join_port_->Prepare(member_->replica().cluster_id());
  if (status.ok()) status = protection_->FollowAdoption();
  if (status.ok()) {
    spdlog::info("to use stele or etcdctl as root on this host, run: . {}",
                 pki::ShellWord(pki::ClientFiles{pki_->directory() + "/root"}.environment()));
  }
  return status;
}

bool Node::Return(const std::function<bool()>& give_up) {
  return WaitWhileScaledDown(common_.options, common_.host, give_up) && member_->Return(give_up);
}

std::string Node::EraseKeys() {
  if (pki_ == nullptr) return RemovedMessage();
  join_port_.reset();
  const absl::Status erased = pki_->Erase();
  if (erased.ok()) return std::string(ErasedError().message());
  spdlog::error("cannot erase the keys; delete them yourself: {}", std::string(erased.message()));
  return RemovedMessage();
}

void Node::LeaveIfScaledDown() {
  if (!declared_->is_watching()) return;
  server::LeaveIfScaledDown(common_.options, member_->blocking_replica(), &member_->network(),
                            &lifecycle_);
}

void Node::Stop() {
  if (stopped_ || listeners_ == nullptr) return;
  stopped_ = true;
  member_->Stop([this] { listeners_->CloseClientPorts(kDrainPatience); },
                [this] { listeners_->CloseOtherPorts(); });
}

absl::StatusOr<std::shared_ptr<void>> Node::OpenEmptyPeerPort(const MethodRows* methods) const {
  auto port = std::make_shared<Front>(PeerFrontOptions(common_.options, security_.peer_tls()));
  STELE_TRY(port->Start(methods, NoHttpRoutes()));
  return port;
}

void Node::AttachProtection() {
  protection_ = std::make_unique<Protection>(Protection::Dependencies{
      member_->blocking_replica(), pki_, root_password_hash_, member_->boot().origin(),
      [this] { security_.CloseFormerTransport(); }});
  member_->Attach({.applied = [this](const auto& output) { security_.OnAuthOutput(output); },
                   .store_replaced = [this] { security_.OnStoreReplaced(); },
                   .prepare = [this] { return protection_->CheckNewAuthorities(); },
                   .is_final = [](const absl::Status& /*status*/) { return true; }});
  const auto stop = [this] {
    protection_.reset();
    join_port_.reset();
  };
  member_->Attach({.prepare = [this] { return PrepareCluster(); }, .stop = stop});
}

void Node::AttachQuotas() {
  Replica* const replica = &member_->replica();
  auto* const quotas = &services_->quotas();
  Feature feature;
  feature.applied = [=](const storage::ApplyOutput& output) {
    // Only the member that took a request counts it, as with refusals.
    for (const auto& [request, excess] : output.quota_warnings) {
      if (replica->proposals().IsAwaited(request)) quotas->NoteWarning(excess);
    }
  };
  feature.settings_changed = [=] { quotas->OnSettings(*replica->View()); };
  feature.report = [=](MetricValues* values) {
    values->quotas =
        std::make_shared<std::vector<stelepb::QuotaUse>>(quotas->Use(*replica->View()));
  };
  member_->Attach(std::move(feature));
}

MetricValues Node::Metrics() const {
  const Replica& replica = member_->replica();
  const RaftFacts& facts = replica.facts();
  const std::shared_ptr<const storage::ReadView> view = replica.View();
  MetricValues values;
  values.node = replica.Status();
  values.extensive = common_.options.metrics == "extensive";
  values.is_leader = facts.is_leader;
  values.leader_changes = facts.leader_changes;
  values.commit_index = facts.commit_index;
  values.proposals_pending = replica.proposals().waiting();
  values.proposals_failed = replica.proposals().failed();
  values.proposals = &replica.proposals().meters();
  values.reads_failed = replica.reads().failed();
  values.slow_read_rounds = replica.reads().slow_rounds();
  values.current_revision = view->current_revision();
  values.compact_revision = view->compact_revision();
  values.compacted_versions = view->compacted_versions();
  values.enabled_gates = EnabledFeatureGates(common_.options);
  values.snapshots = member_->peers().snapshot_meters().Read();
  values.auth_revision = view->auth().revision();
  values.lease_renewals = replica.lease_keeper().renewals();
  values.client_connections = listeners_->client_connections();
  values.quota_bytes = QuotaBytes(common_.options);
  values.raft_inbox = replica.raft_loop().inbox_size();
  values.apply_inbox = replica.apply_loop().inbox_size();
  const DiskSpace& disk = *member_->storage().disk_space();
  values.disk_level = static_cast<std::uint64_t>(disk.level());
  values.disk_shortage = static_cast<std::uint64_t>(disk.shortage());
  values.disk_free_bytes = disk.available();
  values.in_repair = member_->boot().in_repair();
  values.is_finalized = storage::IsFinalizedFor(storage::kNewestApplyRule, *view);
  values.allowed_rule = static_cast<std::uint32_t>(storage::AllowedApplyRule(*view));
  values.history_conflicts = member_->peers().history_guard().conflict_count();
  values.set_aside_directories = member_->storage().kept_data()->count();
  values.alarms = view->Alarms();
  values.state_checks_agreed = member_->maintenance().state_watch().agreed();
  values.unconfirmed_checks = member_->maintenance().state_watch().unconfirmed();
  values.failing_tasks = common_.host.task_failures().Lasting();
  values.service = replica.service();
  member_->Report(&values);
  values.scrub_rounds = member_->maintenance().scrub().rounds();
  values.scrub_bytes = member_->maintenance().scrub().bytes();
  values.limit_hits = common_.limit_hits.get();
  values.answer_bytes = common_.answer_memory->bytes();
  values.full_budgets = FullBudgets({.connections = values.client_connections,
                                     .memory_bytes = common_.answer_memory->used(),
                                     .open_calls = listeners_->open_calls(),
                                     .pending_writes = values.proposals_pending,
                                     .watch_bytes = replica.watch_hub().counters().bytes,
                                     .leases = replica.lease_keeper().lease_count()},
                                    common_.resource_limits);
  values.audit_lost = security_.audit_log() == nullptr ? 0 : security_.audit_log()->lost();
  if (security_.client_tls() != nullptr) {
    values.client_certificate_end = security_.client_tls()->CertificateEnd();
  }
  if (security_.peer_tls() != nullptr) {
    values.peer_certificate_end = security_.peer_tls()->CertificateEnd();
  }
  AddClusterValues(*view, &values);
  values.promotions = member_->peers().membership().promotions();
  values.peers = member_->peers().transport().Values();
  values.timings = latency_->timings();
  values.compaction_slowdown = member_->storage().compaction_slowdown();
  values.raft = &replica.raft_loop().meters();
  values.wal_pending = values.raft->wal_job.Pending(common_.clock.Now());
  values.apply = &replica.apply_loop().meters();
  values.api = member_->maintenance().api_meters();
  values.watch = &replica.watch_hub().counters();
  values.health = &services_->http()->health_meters();
  values.methods = services_->methods();
  values.fronts = listeners_->client_front().Meters();
  return values;
}

void Node::AddClusterValues(const storage::ReadView& view, MetricValues* values) const {
  if (const std::optional<stelepb::SpareReport> spares = member_->replacer().report()) {
    values->spares = std::make_shared<const stelepb::SpareReport>(*spares);
    values->lacks_spare = spares->replace_after_ms() > 0 && spares->healthy_spares().empty();
  }
  values->replacements = member_->replacer().replacements();
  // An observer has the users of its source, and cannot add any.
  values->lacks_protection =
      LacksProtection(view, pki_ != nullptr && !common_.options.follow_read_only);
  values->peer_complaints = common_.peer_certificates->Complaints();
  // /metrics needs no login.
  values->hides_names = view.auth().enabled() && !common_.options.Given("stele-metrics-hide-names");
  if (pki_ == nullptr) return;
  const pki::Registry registry = pki::Registry::Of(view.Settings("pki/"));
  values->renews_certificates = true;
  values->removed_key_holders = pki::RemovedKeyHolders(registry);
  values->rotates_authorities = registry.authorities.step() != stelepb::Authorities::STABLE;
  for (const auto& [name, client] : registry.clients) {
    values->expiring_client_certificates += pki::IsExpiring(client, absl::Now()) ? 1 : 0;
  }
}

}  // namespace stele::server
