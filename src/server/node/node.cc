#include "src/server/node/node.h"

#include <algorithm>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/server/flags/feature_gates.h"
#include "src/server/flags/tls_options.h"
#include "src/server/member/full_budgets.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDrainPatience = absl::Seconds(5);

}  // namespace

Node::Node(const Options* options, Host* host, Features features)
    : common_{*options, *host}, security_(&common_), features_(std::move(features)) {}

Node::~Node() { Stop(); }

absl::StatusOr<ClusterMember*> Node::MakeMember(const std::function<bool()>& give_up) {
  STELE_TRY(Open());
  const Opened opened{common_.options, &file_system_, *data_dir_, *security_.dialer(),
                      [this] { security_.CloseFormerTransport(); }};
  for (const auto& feature : features_) STELE_TRY(feature->OnOpened(opened, give_up));
  network_ = std::make_unique<GrpcPeerNetwork>(security_.dialer());
  member_ = std::make_unique<ClusterMember>(ClusterMember::Dependencies{
      &common_, &disk_, network_.get(), data_dir_.get(), &lifecycle_,
      [this](const MethodRows* methods) { return OpenEmptyPeerPort(methods); }});
  return member_.get();
}

absl::Status Node::ServePeers() {
  STELE_TRY(member_->Attach(&security_));
  for (const auto& feature : features_) STELE_TRY(member_->Attach(feature.get()));
  latency_ = std::make_unique<LatencyMonitor>(&common_, member_.get());
  services_ = std::make_unique<ClientServices>(ClientServices::Dependencies{
      &common_, &member_->threads(), &member_->replica(), &security_,
      &member_->peers().membership(), member_->service().leader_bound_streams(),
      &member_->maintenance(), [this] { return Metrics(); },
      [this](ClientPorts* ports) { member_->Tell(&Feature::Connect, ports); },
      [this] { return member_->storage().disk_space()->level() != DiskSpace::Level::kEnough; }});
  listeners_ = std::make_unique<Listeners>(&common_, &security_, services_.get(),
                                           [this] { return latency_->commit_time(); });
  STELE_TRY(listeners_->BindFronts(member_->peers().methods()));
  STELE_TRY(listeners_->ServePeers());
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
  for (const auto& feature : features_) STELE_TRY(feature->Serve());
  STELE_TRY(listeners_->ServeClients());
  latency_->Start();
  return absl::OkStatus();
}

bool Node::Return(const std::function<bool()>& give_up) {
  const auto allows = [&](const auto& feature) { return feature->MayReturn(common_, give_up); };
  return std::ranges::all_of(features_, allows) && member_->Return(give_up);
}

std::string Node::LeaveForGood() {
  std::string message = RemovedMessage();
  for (const auto& feature : features_) message = feature->OnRemovedForGood().value_or(message);
  return message;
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
  values.peer_complaints = common_.peer_certificates->Complaints();
  // /metrics needs no login.
  values.hides_names = view->auth().enabled() && !common_.options.Given("stele-metrics-hide-names");
  values.report_features = [this](auto* report) { member_->Tell(&Feature::Report, report); };
  values.add_of_features = [this](const auto& report, bool hides_names, Families* families) {
    member_->Tell(&Feature::AddMetrics, report, hides_names, families);
  };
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

}  // namespace stele::server
