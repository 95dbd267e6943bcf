#include "src/server/node/client_services.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "src/server/api/client_methods.h"
#include "src/server/api/large_answers.h"
#include "src/server/audit/audited_call.h"
#include "src/server/monitoring/member_report.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"
#include "src/server/watch/watcher_list.h"
#include "src/storage/state_machine/command_cost.h"

namespace stele::server {
namespace {

// A member that was refused, or hangs, has a connection but is of no use to the quorum.
void DropSilentPeers(const Common& common, Replica* replica, stelepb::ReportResponse* report) {
  if (!replica->facts().is_leader || report->connected_peers().empty()) return;
  const raft::Status status =
      replica->AwaitRaftStatus(&common.host, absl::Milliseconds(100)).value_or(raft::Status());
  auto& ids = *report->mutable_connected_peers();
  for (const raft::Status::Peer& peer : status.peers) {
    if (peer.recently_active || peer.lately_active) continue;
    ids.erase(std::remove(ids.begin(), ids.end(), peer.id.value), ids.end());
  }
}

std::shared_ptr<LoginQueue> MakeLoginQueue(const Common& common, const ClientPorts& ports) {
  return std::make_shared<LoginQueue>(
      absl::Seconds(1) / static_cast<double>(common.options.failed_login_rate),
      common.resource_limits.unfinished_bytes / 4, ports.after);
}

}  // namespace

ClientServices::ClientServices(const Dependencies& deps)
    : internal_watches_(std::make_unique<HubWatchSource>(&deps.replica->watch_hub())) {
  ClientPorts ports = MakePorts(deps);
  deps.connect_features(&ports);
  deps.maintenance->CompactThrough(ports.proposer);
  deps.security->gate_keeper()->set_locked_out(ports.locked_out);
  MakeWatchService(deps, ports.quotas);
  http_ = std::make_unique<HttpEndpoints>(deps.replica, ports.key_reader, deps.metrics);
  if (deps.common->options.metrics_hide_names) {
    without_names_ = std::make_unique<EndpointsWithoutNames>(http_.get());
  }
  MakeMethods(deps, ports);
  if (deps.common->options.enable_grpc_gateway) MakeGateway(deps);
}

void ClientServices::MakeWatchService(const Dependencies& deps,
                                      const std::shared_ptr<QuotaPort>& quotas) {
  WatchRequests::Note note;
  if (AuditLog* const audit_log = deps.security->audit_log(); audit_log != nullptr) {
    note = [audit_log](const Call& call, const etcdserverpb::WatchCreateRequest& request,
                       const absl::Status& outcome) {
      NoteRequest(call, "/etcdserverpb.Watch/Watch", request, outcome, request.start_revision(),
                  [audit_log](std::string line) { audit_log->Note(std::move(line)); });
    };
  }
  watch_service_ = std::make_unique<WatchService>(
      &deps.replica->watch_hub(),
      [this, replica = deps.replica, common = deps.common](const Call& call) {
        absl::Status refused = MethodRows::CheckLearnerStream(call, *replica);
        if (replica->service().outage != Outage::kNone && call.Metadata("client-api-version")) {
          refused.Update(watch_redirects_.Check(call.peer(), common->clock.Now()));
        }
        return refused;
      },
      deps.security->gate_keeper(), std::move(note),
      [quotas](const Call::CallerPtr& caller) {
        return quotas != nullptr ? quotas->AdmitWatch(caller) : caller;
      });
}

ClientPorts ClientServices::MakePorts(const Dependencies& deps) const {
  const Common* const common = deps.common;
  Threads* const threads = deps.threads;
  Maintenance* const maintenance = deps.maintenance;
  ClientPorts ports;
  ports.facts = deps.replica;
  ports.proposer = &deps.replica->proposals();
  ports.reader = &deps.replica->reads();
  ports.key_reader = ports.reader;
  ports.compaction = &deps.replica->apply_loop();
  ports.lease_clock = &deps.replica->lease_keeper();
  ports.members = deps.members;
  ports.watches = internal_watches_.get();
  ports.guard = deps.security->gate_keeper();
  ports.random = [common] { return common->host.RandomBits(); };
  ports.in_background = [threads](auto task) { threads->scans().Post(std::move(task)); };
  ports.in_turn = [threads](auto task) { threads->pages().Post(std::move(task)); };
  ports.defragment = [maintenance] { return maintenance->Defragment(); };
  ports.meters = maintenance->api_meters();
  if (AuditLog* const audit_log = deps.security->audit_log(); audit_log != nullptr) {
    ports.audit = [audit_log](std::string line) { audit_log->Note(std::move(line)); };
  }
  ports.make_backup = std::bind_front(&Maintenance::MakeBackup, maintenance);
  ports.with_files = [threads](auto task) { threads->files().Post(std::move(task)); };
  ports.after = [threads](absl::Duration delay, auto task) {
    threads->peer_loop().RunAfter(delay, std::move(task));
  };
  ports.now = [common] { return common->clock.Now(); };
  ports.hits = common->limit_hits;
  ports.large_answers = std::make_shared<LargeAnswers>(LargeAnswers::Surroundings{
      common->answer_memory, ports.in_turn, ports.after, common->limit_hits,
      common->memory_budget.read_bytes, common->resource_limits.open_calls / 2});
  ports.report = [common, replica = deps.replica,
                  metrics = deps.metrics](stelepb::ReportResponse* report) {
    FillReport(metrics(), report);
    DropSilentPeers(*common, replica, report);
    report->set_is_serving_spare(replica->is_learner() && replica->serves_clients());
    for (const auto& alarm : replica->View()->Alarms()) *report->add_alarms() = alarm;
  };
  ports.list_watchers = [hub = &deps.replica->watch_hub()](
                            std::size_t limit, const std::optional<std::string>& user,
                            const ClientPorts::WatchersListed& listed) {
    hub->Ask({[limit, user, listed](const WatcherTable& table, std::int64_t published_revision) {
      stelepb::WatchersResponse response = ListWatchers(table, published_revision, limit, user);
      listed(&response);
    }});
  };
  return ports;
}

void ClientServices::MakeMethods(const Dependencies& deps, const ClientPorts& ports) {
  const Options& options = deps.common->options;
  // Leases shorter than one and a half election timeouts could not outlive an election.
  const std::int64_t ttl_min = (3 * options.election_timeout_ms / 2 + 999) / 1000;
  const ResourceLimits& limits = deps.common->resource_limits;
  AddClientMethods(
      ports,
      {.kv = {static_cast<int>(options.max_txn_ops), options.max_delete_keys,
              deps.common->memory_budget.queue_bytes / 4 / storage::kOperationBytes},
       .lease = {ttl_min, deps.leader_bound_streams, limits.leases,
                 [keeper = &deps.replica->lease_keeper()] { return keeper->lease_count(); },
                 limits.scarce_leases},
       .range_stream = {options.max_request_bytes},
       .snapshot = {options.backup_bandwidth, limits.snapshots, deps.disk_is_short},
       .auth = {.bcrypt_cost = static_cast<int>(options.bcrypt_cost),
                .in_hash_pool = [hashes = &deps.threads->hashes(), most = limits.waiting_logins](
                                    auto task) { return hashes->Post(std::move(task), most); },
                .signer = deps.security->token_signer(),
                .failures = std::make_shared<FailedLogins>(options.failed_login_rate),
                .queue = MakeLoginQueue(*deps.common, ports)},
       .quota_bytes = QuotaBytes(options)},
      watch_service_->WatchMethod(), &client_methods_);
}

void ClientServices::MakeGateway(const Dependencies& deps) {
  const Options* const options = &deps.common->options;
  JsonGateway::Options gateway;
  gateway.max_message_bytes = MaxReceiveMessageBytes(*options);
  gateway.refuses_certificate_names = [options, gate_keeper = deps.security->gate_keeper()] {
    return options->client_cert_auth && !gate_keeper->is_auth_off();
  };
  gateway.memory = deps.common->answer_memory;
  gateway.identifies_by_certificate = options->manages_certificates;
  gateway.in_background = [json = &deps.threads->json()](auto task) {
    json->Post(std::move(task));
  };
  gateway_ = std::make_shared<JsonGateway>(std::move(gateway), &client_methods_);
}

}  // namespace stele::server
