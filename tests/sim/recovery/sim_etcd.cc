#include "tests/sim/recovery/sim_etcd.h"

#include <deque>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "src/server/api/alarm.h"
#include "src/server/api/validate.h"
#include "src/server/rpc/errors.h"
#include "src/storage/state_machine/response_reads.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

namespace pb = etcdserverpb;

constexpr std::uint64_t kEtcdClusterId = 0xe7cd;

template <class Request>
Request RequestOf(const std::string& bytes) {
  Request request;
  if (!request.ParseFromString(bytes)) throw Violation("etcd: a malformed request");
  return request;
}

}  // namespace

class SimEtcd::Watcher final : public server::SourceStream {
 public:
  Watcher(SimEtcd* etcd, int machine, server::Host* host, std::int64_t from)
      : etcd_(*etcd), machine_(machine), host_(*host), next_(from) {
    etcd_.watches_[number_] = wakeup_.get();
  }
  ~Watcher() override { etcd_.watches_.erase(number_); }
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  absl::StatusOr<std::optional<std::string>> Next(absl::Duration patience) override {
    if (unsent_.empty() && etcd_.View()->current_revision() < next_) wakeup_->Wait(patience);
    if (!etcd_.Reaches(machine_) || start_ != etcd_.starts_ || etcd_.breaks_watches_) {
      return absl::UnavailableError("the connection is lost");
    }
    if (etcd_.queue_.now() < etcd_.watches_resume_) {
      host_.Sleep(patience);
      return std::optional<std::string>();
    }
    if (unsent_.empty()) {
      Read();
      if (!unsent_.empty()) host_.Sleep(absl::Microseconds(etcd_.watch_delay_));
    }
    if (unsent_.empty()) return std::optional<std::string>();
    host_.Sleep(absl::Microseconds(etcd_.Latency()));
    std::optional<std::string> message = unsent_.front().SerializeAsString();
    unsent_.pop_front();
    return message;
  }

 private:
  void Read() {
    const auto view = etcd_.View();
    const std::string_view all("\0", 1);
    std::vector<storage::EventBatch> batches;
    if (!view->ReadEvents(all, all, next_, false, SIZE_MAX, 20, &batches, &next_).ok()) {
      unsent_.emplace_back().set_compact_revision(view->compact_revision());
    }
    for (const storage::EventBatch& batch : batches) {
      for (const storage::Event& event : batch.events) {
        if (unsent_.empty() || etcd_.random_.Chance(0.1)) {
          if (!unsent_.empty()) unsent_.back().set_fragment(true);
          unsent_.emplace_back();
        }
        mvccpb::Event* const sent = unsent_.back().add_events();
        sent->set_type(event.type);
        *sent->mutable_kv() = *event.kv;
      }
    }
  }

  SimEtcd& etcd_;
  const int machine_;
  server::Host& host_;
  const std::uint64_t number_ = ++etcd_.watches_made_;
  const std::uint64_t start_ = etcd_.starts_;
  const std::shared_ptr<server::Wakeup> wakeup_ = host_.MakeWakeup();
  std::int64_t next_;
  std::deque<pb::WatchResponse> unsent_;
};

class SimEtcd::Link final : public server::Source {
 public:
  Link(SimEtcd* etcd, int machine, std::shared_ptr<Scheduler> scheduler, server::Host* host)
      : etcd_(*etcd), machine_(machine), scheduler_(std::move(scheduler)), host_(*host) {}

  const std::vector<std::string>& endpoints() const override { return endpoints_; }

  void Call(server::SourceCall call, Done done) override {
    if (is_stopped_ || !etcd_.Reaches(machine_)) return done(server::UnreachableError("refused"));
    const std::uint64_t id = ++calls_;
    open_[id] = std::move(done);
    const std::uint64_t timer = scheduler_->After(
        absl::ToInt64Microseconds(call.timeout),
        [this, id] { Finish(id, absl::DeadlineExceededError("context deadline exceeded")); });
    // A call that is on its way outlives the process, and may be late.
    const Micros delay = etcd_.random_.Chance(etcd_.loss_rate_)
                             ? etcd_.random_.Between(0, 4 * kSecond)
                             : etcd_.Latency();
    etcd_.queue_.After(delay, [this, etcd = &etcd_, scheduler = scheduler_, id, timer,
                               start = etcd_.starts_, call = std::move(call)] {
      if (!etcd->is_up_ || start != etcd->starts_) {
        // GrpcClientConnection's keepalive ends the calls that a dead server has left open.
        scheduler->After(15 * kSecond, [this, id] {
          Finish(id, absl::UnavailableError("no response to a keepalive ping"));
        });
        return;
      }
      absl::StatusOr<std::string> response = etcd->Serve(call);
      if (etcd->random_.Chance(etcd->loss_rate_)) response = server::TimeoutError();
      scheduler->After(etcd->Latency(), [this, id, timer, response = std::move(response)] {
        scheduler_->Cancel(timer);
        Finish(id, response);
      });
    });
  }

  std::unique_ptr<server::SourceStream> Watch(std::string request) override {
    return std::make_unique<Watcher>(
        &etcd_, machine_, &host_,
        RequestOf<pb::WatchRequest>(request).create_request().start_revision());
  }

  absl::StatusOr<std::unique_ptr<server::SourceCopy>> Copy(const Progress& progress) override {
    if (!etcd_.Reaches(machine_)) return server::UnreachableError("refused");
    auto copy = server::CopyOfStore(etcd_.engine_->Snapshot(), 0, nullptr);
    host_.Sleep(absl::Microseconds(20 * etcd_.Latency()));
    if (absl::Status status = progress(1, 1); !status.ok()) return status;
    return copy;
  }

  absl::StatusOr<std::string> MetricsPage(int /*endpoint*/, absl::Duration /*timeout*/) override {
    return absl::StrCat("etcd_debugging_mvcc_watch_stream_total ", etcd_.watches_.size(), "\n");
  }
  bool AnswersWithoutCertificate() override { return true; }

  void Stop() override {
    is_stopped_ = true;
    while (!open_.empty()) Finish(open_.begin()->first, server::StoppedError());
  }

 private:
  void Finish(std::uint64_t id, const absl::StatusOr<std::string>& response) {
    if (auto call = open_.extract(id)) call.mapped()(response);
  }

  SimEtcd& etcd_;
  const int machine_;
  const std::shared_ptr<Scheduler> scheduler_;
  server::Host& host_;
  const std::vector<std::string> endpoints_ = {"http://etcd:2379"};
  std::map<std::uint64_t, Done> open_;
  std::uint64_t calls_ = 0;
  bool is_stopped_ = false;
};

SimEtcd::SimEtcd(EventQueue* queue, std::uint64_t seed)
    : queue_(*queue), random_(seed, "etcd"), latency_(random_.Pick({1, 5, 30}) * kMillisecond) {
  Open();
  ExpireLeases();
}

std::unique_ptr<server::Source> SimEtcd::Connect(int machine, std::shared_ptr<Scheduler> scheduler,
                                                 server::Host* host) {
  return std::make_unique<Link>(this, machine, std::move(scheduler), host);
}

void SimEtcd::Open() {
  store_.reset();
  engine_ = std::make_unique<storage::MemEngine>(disk_, "etcd");
  store_ = storage::StateMachine::Open(engine_.get(), {}).value();
}

void SimEtcd::SetUp(bool is_up) {
  if (std::exchange(is_up_, is_up) == is_up) return;
  ++starts_;
  deadlines_.clear();
  WakeWatches();
}

void SimEtcd::Cut(std::set<int> machines) {
  cut_ = std::move(machines);
  WakeWatches();
}

void SimEtcd::StallWatches(Micros time) {
  watches_resume_ = queue_.now() + time;
  watch_delay_ = 0;
}

void SimEtcd::SaveBackup() {
  engine_->Flush().IgnoreError();
  disk_->Save("backup", disk_->Load("etcd"));
}

void SimEtcd::RestoreBackup() {
  SetUp(false);
  disk_->Save("etcd", disk_->Load("backup"));
  Open();
  index_offset_ = store_->applied_index().value;
  SetUp(true);
}

void SimEtcd::WakeWatches() const {
  for (const auto& [number, wakeup] : watches_) wakeup->Notify();
}

storage::CommandResult SimEtcd::Apply(const stelepb::Command& command) {
  stelepb::Command numbered = command;
  numbered.set_request_id(1);
  raft::Entry entry;
  entry.id = {store_->applied_index().Next(), {1}};
  entry.data = raft::Payload(numbered.SerializeAsString());
  storage::ApplyOutput output;
  if (!store_->Apply({entry}, &output).ok()) throw Violation("etcd: apply failed");
  while (store_->CompactStep().value()) {
  }
  if (!output.events.empty()) WakeWatches();
  return output.results.front();
}

void SimEtcd::ExpireLeases() {
  queue_.After(500 * kMillisecond, [this] { ExpireLeases(); });
  if (!is_up_) return;
  for (const storage::LeaseChange& lease : View()->Leases()) {
    const Micros full = queue_.now() + lease.ttl_seconds * kSecond;
    if (deadlines_.try_emplace(lease.id, full).first->second > queue_.now()) continue;
    stelepb::Command command;
    command.mutable_lease_revoke()->set_id(lease.id);
    const std::int64_t before = View()->current_revision();
    if (Apply(command).revision > before) expired_revision_ = before + 1;
  }
}

template <class Response>
std::string SimEtcd::Reply(Response response) const {
  response.mutable_header()->set_cluster_id(kEtcdClusterId);
  response.mutable_header()->set_member_id(1);
  response.mutable_header()->set_revision(View()->current_revision());
  return response.SerializeAsString();
}

absl::StatusOr<std::string> SimEtcd::ServeCommand(const stelepb::Command& command) {
  const storage::CommandResult result = storage::Completed(Apply(command));
  if (!result.status.ok()) return result.status;
  return std::visit(
      [this](const auto& response) {
        if constexpr (std::is_same_v<decltype(response), const std::monostate&>) {
          return std::string();
        } else {
          return Reply(response);
        }
      },
      result.response);
}

absl::StatusOr<std::string> SimEtcd::ServeLease(const std::string& method,
                                                const std::string& request) {
  if (method == "LeaseLeases") {
    pb::LeaseLeasesResponse response;
    for (const storage::LeaseChange& lease : View()->Leases()) {
      response.add_leases()->set_id(lease.id);
    }
    return Reply(response);
  }
  stelepb::Command command;
  if (method == "LeaseGrant") {
    const auto grant = RequestOf<pb::LeaseGrantRequest>(request);
    command.mutable_lease_grant()->set_id(grant.id());
    command.mutable_lease_grant()->set_ttl_seconds(grant.ttl());
    if (!View()->Lease(grant.id())) deadlines_.erase(grant.id());
    return ServeCommand(command);
  }
  const std::int64_t id = RequestOf<pb::LeaseRevokeRequest>(request).id();
  command.mutable_lease_revoke()->set_id(id);
  if (method == "LeaseRevoke") return ServeCommand(command);
  const std::int64_t ttl = View()->Lease(id).value_or(storage::LeaseChange()).ttl_seconds;
  pb::LeaseTimeToLiveResponse response;
  response.set_id(id);
  response.set_ttl(ttl);
  if (method == "LeaseTimeToLive") {
    response.set_grantedttl(ttl);
    for (const std::string& key : View()->LeaseKeys(id)) response.add_keys(key);
  } else if (ttl > 0) {
    // The renewal of a lease that has run out waits for its revocation.
    if (deadlines_.contains(id) && deadlines_[id] <= queue_.now()) return server::TimeoutError();
    deadlines_[id] = queue_.now() + ttl * kSecond;
  }
  return Reply(response);
}

absl::StatusOr<std::string> SimEtcd::Serve(const server::SourceCall& call) {
  const std::string method = call.path.substr(call.path.rfind('/') + 1);
  if (method.starts_with("Lease")) return ServeLease(method, call.request);
  stelepb::Command command;
  if (method == "Put") *command.mutable_put() = RequestOf<pb::PutRequest>(call.request);
  if (method == "Alarm") *command.mutable_alarm() = RequestOf<pb::AlarmRequest>(call.request);
  if (method == "Compact") {
    *command.mutable_compact() = RequestOf<pb::CompactionRequest>(call.request);
  }
  if (method == "DeleteRange") {
    *command.mutable_delete_range() = RequestOf<pb::DeleteRangeRequest>(call.request);
  }
  if (method == "Txn") {
    *command.mutable_txn() = RequestOf<pb::TxnRequest>(call.request);
    if (absl::Status valid = server::ValidateTxn(command.txn(), 128); !valid.ok()) return valid;
    if (server::NatureOf(command.txn()).read_only) {
      pb::TxnResponse response;
      absl::Status read = View()->ReadOnlyTxn(command.txn(), {}, &response);
      if (!read.ok()) return read;
      return Reply(response);
    }
  }
  if (command.operation_case() != stelepb::Command::OPERATION_NOT_SET) return ServeCommand(command);
  if (method == "Status") {
    pb::StatusResponse response;
    response.set_dbsize(reported_bytes_);
    response.set_raftappliedindex(store_->applied_index().value - index_offset_);
    for (const pb::AlarmMember& alarm : View()->Alarms()) {
      response.add_errors(server::AlarmText(alarm));
    }
    return Reply(response);
  }
  if (method == "HashKV") {
    const storage::KvHash hash = View()->HashKv(0).value();
    pb::HashKVResponse response;
    response.set_hash(hash.hash);
    response.set_compact_revision(hash.compact_revision);
    return Reply(response);
  }
  // As etcd 3.4, and with no users.
  if (method == "Authenticate") return storage::AuthNotEnabledError();
  if (method == "Follow") return absl::UnimplementedError(method);
  if (method != "MemberList") throw Violation("etcd: an unexpected call of " + method);
  return Reply(pb::MemberListResponse());
}

}  // namespace stele::sim
