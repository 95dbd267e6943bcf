#include "bench/load/nodes_run.h"

#include <malloc.h>

#include <algorithm>
#include <map>
#include <unordered_map>
#include <utility>

#include "bench/load/api_servers.h"
#include "bench/load/kube_objects.h"
#include "bench/load/monotonic_clock.h"
#include "bench/load/node_traffic.h"
#include "bench/load/watch_message.h"
#include "fmt/format.h"
#include "proto/rpc.pb.h"

namespace stele::load {
namespace {

namespace pb = etcdserverpb;
using Response = absl::StatusOr<std::string_view>;

constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr std::uint64_t kEventsPerLease = 1000;
constexpr std::int64_t kListPageKeys = 500;
constexpr std::size_t kFillCalls = 64;
constexpr std::string_view kNodesRangePath = "/etcdserverpb.KV/Range";
constexpr std::string_view kStoredPrefix = "/stele-bench/stored/";
// One stored pod is updated for so many writes of other pods, which is once for each new pod.
constexpr std::uint64_t kPodWritesPerStoredUpdate = 8;

class NodesRun {
 public:
  NodesRun(const Options& options, const std::vector<Endpoint>& endpoints,
           const std::atomic<bool>& stop, const OnProgress& on_progress)
      : options_(options),
        stop_(stop),
        on_progress_(on_progress),
        traffic_(options.nodes, options.seed),
        servers_(&endpoints, options.api_servers != 0 ? options.api_servers : endpoints.size()) {}

  absl::StatusOr<RunResult> Run() {
    const std::int64_t began_ns = MonotonicNs();
    absl::Status status = servers_.Connect(options_.timeout);
    if (status.ok()) status = Fill();
    if (!status.ok()) return status;
    for (const ObjectKind kind : kObjectKinds) {
      if (kind != ObjectKind::kEvent) servers_.Watch(NodeTraffic::PrefixOf(kind), revision_ + 1);
    }
    writes_ = {};
    slow_writes_ = 0;
    watched_writes_ = 0;
    result_.preparation = absl::Nanoseconds(MonotonicNs() - began_ns);
    Measure();
    result_.events = servers_.events();
    result_.operations = {{"write", writes_},
                          {"watch", servers_.watch_delay(), /*counts=*/false},
                          {"list", lists_, /*counts=*/false}};
    return std::move(result_);
  }

 private:
  // An object has one write in flight at most, because each is guarded by the last one's revision.
  struct Object {
    std::int64_t revision = 0;
    std::vector<std::pair<ObjectWrite, std::int64_t>> due;  // the first is in flight
  };

  absl::Status Fill() {
    pb::DeleteRangeRequest earlier;
    earlier.set_key(std::string(kNodesPrefix));
    earlier.set_range_end(KubeObjects::RangeOf(kNodesPrefix).range_end());
    servers_.Start("/etcdserverpb.KV/DeleteRange", earlier,
                   [this](const Response& r) { Check(r); });
    bool goes_on = options_.stored_pods == 0 || FillStored();
    GrantLease();
    goes_on = goes_on && Await("filling", [this] { return servers_.calls_in_flight() == 0; });
    for (const ObjectKind kind : kObjectKinds) {
      for (std::uint64_t i = 0; goes_on && i < traffic_.ResidentCount(kind); ++i) {
        Offer({kind, i}, MonotonicNs());
        goes_on = Await("filling", [this] { return servers_.calls_in_flight() < kFillCalls; });
      }
    }
    goes_on = goes_on && Await("filling", [this] { return servers_.calls_in_flight() == 0; });
    if (result_.errors.total() > 0) {
      return absl::UnknownError(result_.errors.by_kind().begin()->first);
    }
    return goes_on ? absl::OkStatus()
                   : absl::DeadlineExceededError("the store could not be filled");
  }

  // Goes on where an earlier run has stopped.
  bool FillStored() {
    pb::RangeRequest count = KubeObjects::RangeOf(kStoredPrefix);
    count.set_count_only(true);
    // Not a local variable, because the response may come after a timeout.
    servers_.Start(kNodesRangePath, count, [this](const Response& response) {
      pb::RangeResponse counted;
      if (Check(response) && counted.ParseFromString(std::string(*response))) {
        stored_ = static_cast<std::uint64_t>(counted.count());
      }
    });
    bool goes_on = Await("counting", [this] { return servers_.calls_in_flight() == 0; });
    while (goes_on && stored_ < options_.stored_pods && result_.errors.total() == 0) {
      PutStored(stored_++, MonotonicNs());
      goes_on = Await("storing", [this] { return servers_.calls_in_flight() < kFillCalls; });
    }
    return goes_on;
  }

  // It also reads the previous value, as a watcher of the pod would.
  void PutStored(std::uint64_t pod, std::int64_t due_ns) {
    pb::PutRequest put;
    put.set_key(
        NodeTraffic::KeyOf({ObjectKind::kPod, pod}).replace(0, kNodesPrefix.size(), kStoredPrefix));
    put.set_prev_kv(true);
    traffic_.MakeValue(ObjectKind::kPod, due_ns, put.mutable_value());
    servers_.Start("/etcdserverpb.KV/Put", put, [this, due_ns](const Response& response) {
      if (Check(response)) writes_.Record(MonotonicNs() - due_ns);
    });
  }

  void Measure() {
    const CpuTime own_before = OwnCpu();
    const absl::Duration server_before = CpuOf(options_.server_pids);
    const ThreadCpu threads_before = CpuOfThreads(options_.server_pids);
    const std::int64_t began_ns = began_ns_ = MonotonicNs();
    const std::int64_t end_ns = began_ns + absl::ToInt64Nanoseconds(options_.duration);
    std::int64_t list_at_ns = (began_ns + end_ns) / 2;
    const std::int64_t compaction_interval_ns =
        options_.compact_every == absl::ZeroDuration()
            ? (end_ns - began_ns) / 3 + 1
            : absl::ToInt64Nanoseconds(options_.compact_every);
    std::int64_t compact_at_ns = began_ns + compaction_interval_ns;
    std::int64_t compact_to = revision_;
    answered_ns_ = began_ns;
    for (std::int64_t now_ns = began_ns; now_ns < end_ns && !stop_; now_ns = MonotonicNs()) {
      if (const std::string_view reason = ReasonToEnd(now_ns); !reason.empty()) {
        result_.errors.Count(reason);
        break;
      }
      if (now_ns >= compact_at_ns) {
        Compact(std::exchange(compact_to, revision_));
        compact_at_ns += compaction_interval_ns;
      }
      if (now_ns >= list_at_ns) {
        ListPage(std::string(kNodesPrefix), 0, now_ns);
        list_at_ns = end_ns;
      }
      servers_.Serve(std::min(OfferDue(now_ns), end_ns));
      Report("");
    }
    const auto missing = [this] { return watched_writes_ * servers_.size() - servers_.events(); };
    is_draining_ = true;
    Await("draining", [&] { return servers_.calls_in_flight() == 0 && missing() == 0; });
    result_.elapsed = absl::Nanoseconds(MonotonicNs() - began_ns);
    result_.server_cpu = CpuOf(options_.server_pids) - server_before;
    result_.thread_cpu = CpuOfThreads(options_.server_pids, threads_before);
    result_.own_cpu = {OwnCpu().user - own_before.user, OwnCpu().system - own_before.system};
    if (servers_.calls_in_flight() > 0) {
      result_.errors.Count("unanswered", servers_.calls_in_flight());
    } else if (missing() != 0) {
      result_.errors.Count("missed or surplus events; " + servers_.watch_failure());
    }
  }

  // Empty while the run can still pass.
  std::string_view ReasonToEnd(std::int64_t now_ns) const {
    if (now_ns - answered_ns_ > absl::ToInt64Nanoseconds(options_.timeout)) {
      return "the server fell behind by more than the timeout";
    }
    if (absl::Nanoseconds(servers_.watch_delay().max_ns()) >= options_.watch_limit) {
      return "a watch event exceeded its limit";
    }
    if (options_.write_p99_limit == absl::InfiniteDuration()) return "";
    if (result_.errors.total() > 0) return "ended after a failed request";
    double rate = 0;
    for (const ObjectKind kind : kObjectKinds) rate += traffic_.WritesPerSecond(kind);
    const double allowed = rate * absl::ToDoubleSeconds(options_.duration) / 100;
    return static_cast<double>(slow_writes_) > allowed ? "the p99 of writes exceeded its limit"
                                                       : "";
  }

  // Returns when the next write is due.
  std::int64_t OfferDue(std::int64_t now_ns) {
    std::int64_t next_ns = now_ns + kSecondNs;
    for (const ObjectKind kind : kObjectKinds) {
      std::uint64_t& number = offered_[kind];
      for (;; ++number) {
        const double seconds = (static_cast<double>(number) + 0.5) / traffic_.WritesPerSecond(kind);
        const std::int64_t due_ns = began_ns_ + static_cast<std::int64_t>(seconds * kSecondNs);
        if (due_ns > now_ns) {
          next_ns = std::min(next_ns, due_ns);
          break;
        }
        if (kind == ObjectKind::kEvent && (number + 1) % kEventsPerLease == 0) GrantLease();
        Offer(traffic_.Write(kind, number), due_ns);
        if (stored_ > 0 && kind == ObjectKind::kPod && number % kPodWritesPerStoredUpdate == 0) {
          PutStored(random_.Below(stored_), due_ns);
        }
      }
    }
    if (now_ns - leased_ns_ > EventTtlSeconds() * kSecondNs / 2) GrantLease();
    return next_ns;
  }

  void Offer(const ObjectWrite& write, std::int64_t due_ns) {
    const std::uint64_t id =
        write.object * kObjectKinds.size() + static_cast<std::uint64_t>(write.kind);
    Object& object = objects_[id];
    object.due.emplace_back(write, due_ns);
    if (object.due.size() == 1) Send(id);
  }

  // As the API server writes: if the revision is unchanged, else read the object.
  void Send(std::uint64_t id) {
    const Object& object = objects_[id];
    const auto& [write, due_ns] = object.due.front();
    const std::string key = NodeTraffic::KeyOf(write);
    txn_.Clear();
    pb::Compare& compare = *txn_.add_compare();
    compare.set_target(pb::Compare::MOD);
    compare.set_key(key);
    compare.set_mod_revision(object.revision);
    if (object.revision != 0) txn_.add_failure()->mutable_request_range()->set_key(key);
    if (write.deletes) {
      txn_.add_success()->mutable_request_delete_range()->set_key(key);
    } else {
      pb::PutRequest& put = *txn_.add_success()->mutable_request_put();
      put.set_key(key);
      traffic_.MakeValue(write.kind, due_ns, put.mutable_value());
      if (write.kind == ObjectKind::kEvent) put.set_lease(lease_);
    }
    servers_.Start("/etcdserverpb.KV/Txn", txn_,
                   [this, id](const Response& r) { OnWritten(id, r); });
  }

  void OnWritten(std::uint64_t id, const Response& response) {
    Object& object = objects_[id];
    const auto [write, due_ns] = object.due.front();
    object.due.erase(object.due.begin());
    answered_ns_ = std::max(answered_ns_, due_ns);
    pb::TxnResponse txn;
    if (Check(response) && txn.ParseFromString(std::string(*response)) && txn.succeeded()) {
      const std::int64_t latency_ns = MonotonicNs() - due_ns;
      writes_.Record(latency_ns);
      if (absl::Nanoseconds(latency_ns) >= options_.write_p99_limit) ++slow_writes_;
      object.revision = write.deletes ? 0 : txn.header().revision();
      revision_ = std::max(revision_, txn.header().revision());
      watched_writes_ += write.kind == ObjectKind::kEvent ? 0 : 1;
    } else if (response.ok()) {
      result_.errors.Count("the revision of an object had changed");
    }
    if (!object.due.empty()) return Send(id);
    if (write.deletes || write.kind == ObjectKind::kEvent) objects_.erase(id);
  }

  // Events begin to expire in the middle of the run.
  std::int64_t EventTtlSeconds() const {
    return std::max<std::int64_t>(absl::ToInt64Seconds(options_.duration / 2), 5);
  }

  void GrantLease() {
    pb::LeaseGrantRequest request;
    request.set_ttl(EventTtlSeconds());
    leased_ns_ = MonotonicNs();
    servers_.Start("/etcdserverpb.Lease/LeaseGrant", request, [this](const Response& response) {
      pb::LeaseGrantResponse granted;
      if (Check(response) && granted.ParseFromString(std::string(*response))) lease_ = granted.id();
    });
  }

  void Compact(std::int64_t revision) {
    pb::CompactionRequest request;
    request.set_revision(revision);
    servers_.Start("/etcdserverpb.KV/Compact", request, [this](const Response& r) { Check(r); });
  }

  // As an API server that starts.
  void ListPage(const std::string& from, std::int64_t revision, std::int64_t began_ns) {
    pb::RangeRequest request;
    request.set_key(from);
    request.set_range_end(KubeObjects::RangeOf(kNodesPrefix).range_end());
    request.set_limit(kListPageKeys);
    request.set_revision(revision);
    servers_.Start(kNodesRangePath, request, [this, revision, began_ns](const Response& response) {
      if (!Check(response)) return;
      const std::optional<PageEnd> page = ReadPageEnd(*response);
      if (!page) return result_.errors.Count("a malformed page");
      if (!page->more) return lists_.Record(MonotonicNs() - began_ns);
      ListPage(std::string(page->last_key) + '\0', revision != 0 ? revision : page->revision,
               began_ns);
    });
  }

  bool Check(const Response& response) {
    if (response.ok()) result_.response_bytes += response->size();
    if (!response.ok()) result_.errors.Count(std::string(response.status().message()));
    return response.ok();
  }

  bool Await(std::string_view phase, absl::FunctionRef<bool()> is_done) {
    const std::int64_t until_ns = MonotonicNs() + absl::ToInt64Nanoseconds(options_.timeout);
    while (!is_done()) {
      if ((stop_ && !is_draining_) || MonotonicNs() >= until_ns) return false;
      servers_.Serve(MonotonicNs() + kSecondNs / 10);
      Report(phase);
    }
    return true;
  }

  void Report(std::string_view phase) {
    const std::int64_t now_ns = MonotonicNs();
    if (now_ns - reported_ns_ < kSecondNs) return;
    reported_ns_ = now_ns;
    const std::string latencies =
        fmt::format("write p99 {} ms, slowest event {} ms,", writes_.QuantileNs(0.99) / 1'000'000,
                    servers_.watch_delay().max_ns() / 1'000'000);
    on_progress_({phase.empty() ? latencies : phase, absl::Nanoseconds(now_ns - began_ns_),
                  writes_.count(), result_.errors.total()});
  }

  const Options& options_;
  const std::atomic<bool>& stop_;
  const OnProgress& on_progress_;
  NodeTraffic traffic_;
  FastRandom random_{options_.seed};
  std::uint64_t stored_ = 0;
  bool is_draining_ = false;  // a signal then does not make the last calls count as unanswered
  pb::TxnRequest txn_;
  std::unordered_map<std::uint64_t, Object> objects_;
  std::map<ObjectKind, std::uint64_t> offered_;
  std::int64_t began_ns_ = MonotonicNs();
  std::int64_t reported_ns_ = began_ns_;
  std::int64_t answered_ns_ = 0;  // when the newest answered write was due
  std::int64_t leased_ns_ = 0;
  std::int64_t lease_ = 0;
  std::int64_t revision_ = 0;
  std::uint64_t watched_writes_ = 0;
  std::uint64_t slow_writes_ = 0;
  LatencyHistogram writes_;
  LatencyHistogram lists_;
  RunResult result_;
  ApiServers servers_;
};

}  // namespace

absl::StatusOr<RunResult> RunNodes(const Options& options, const std::vector<Endpoint>& endpoints,
                                   const std::atomic<bool>& stop, const OnProgress& on_progress) {
  // Otherwise each page of a list is received into newly mapped memory.
  ::mallopt(M_MMAP_THRESHOLD, 32 << 20);   // NOLINT(concurrency-mt-unsafe): there is one thread
  ::mallopt(M_TRIM_THRESHOLD, 256 << 20);  // NOLINT(concurrency-mt-unsafe)
  return NodesRun(options, endpoints, stop, on_progress).Run();
}

}  // namespace stele::load
