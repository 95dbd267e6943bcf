#include "bench/load/kube_run.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "bench/load/blocking_client.h"
#include "bench/load/kube_list_check.h"
#include "bench/load/kube_objects.h"
#include "bench/load/message_reader.h"
#include "bench/load/monotonic_clock.h"
#include "fmt/format.h"

namespace stele::load {
namespace {

constexpr std::string_view kKubeRangePath = "/etcdserverpb.KV/Range";
constexpr std::string_view kKubeStreamPath = "/etcdserverpb.KV/RangeStream";
constexpr std::string_view kKubeTxnPath = "/etcdserverpb.KV/Txn";
constexpr std::string_view kKubeWatchPath = "/etcdserverpb.Watch/Watch";
constexpr std::size_t kWritesPerTxn = 20;
constexpr std::size_t kObjectOverheadBytes = 128;  // in a response, besides the value

// The servers count as idle when they use less than a tenth of a core for one interval.
constexpr absl::Duration kIdleBeforeStep = absl::Milliseconds(250);
constexpr absl::Duration kIdleAroundRequest = absl::Milliseconds(20);
constexpr absl::Duration kIdleWaitMax = absl::Seconds(10);

std::string Framed(const google::protobuf::MessageLite& message) {
  return FrameGrpcMessage(message.SerializeAsString());
}

// Keeps the messages of a watch until they are taken.
class KubeWatch final : public Call {
 public:
  void OnData(std::string_view bytes) override {
    reader_.Feed(bytes, [this](std::string_view message) {
      messages_.emplace_back(message);
      return true;
    });
  }
  void OnEnd(const CallEnd& /*end*/) override { ended_ = true; }

  bool ready() const { return ended_ || !messages_.empty(); }
  // Fails unless exactly one message has arrived.
  absl::StatusOr<etcdserverpb::WatchResponse> Take() {
    const std::vector<std::string> messages = std::exchange(messages_, {});
    if (ended_) return absl::UnavailableError("the watch has ended; see the server's log");
    etcdserverpb::WatchResponse response;
    if (messages.size() != 1 || !response.ParseFromString(messages[0]) || response.canceled()) {
      return absl::DataLossError("the watch sent an unexpected message");
    }
    return response;
  }

 private:
  MessageReader reader_;
  std::vector<std::string> messages_;
  bool ended_ = false;
};

class KubeRun {
 public:
  KubeRun(const Options& options, const Endpoint& endpoint, const std::atomic<bool>& stop,
          const OnProgress& on_progress)
      : options_(options),
        stop_(stop),
        on_progress_(on_progress),
        objects_(options.objects, options.value_size, options.seed),
        client_(&endpoint, options.timeout, &stop) {}

  absl::StatusOr<RunResult> Measure() {
    absl::Status status = client_.Connect();
    if (status.ok()) status = CheckStore();
    if (!status.ok()) return status;
    const CpuTime before = OwnCpu();
    for (const std::string& name : options_.steps) {
      status = RunStep(name);
      if (status.ok()) continue;
      result_.given_up = fmt::format("{}: {}", name, std::string(status.message()));
      result_.errors.Count(GrpcCodeName(static_cast<int>(status.code())));
      break;
    }
    const CpuTime after = OwnCpu();
    result_.own_cpu = {.user = after.user - before.user, .system = after.system - before.system};
    return std::move(result_);
  }

 private:
  absl::Status RunStep(const std::string& name) {
    step_ = {.name = name, .latency = {}, .step = StepCost()};
    step_begin_ns_ = MonotonicNs();
    phase_ = name;
    WaitForIdleServers(kIdleBeforeStep);
    absl::Status status;
    if (name == "fill") {
      status = Fill();
    } else if (name == "list") {
      status = Lists(ListForm::kWhole);
    } else if (name == "pages") {
      status = Lists(ListForm::kPages);
    } else if (name == "stream") {
      status = Lists(ListForm::kStream);
    } else {
      status = Updates();
    }
    if (name == "stream" && absl::IsUnimplemented(status)) {
      result_.skipped = "stream: the server does not implement RangeStream";
      return absl::OkStatus();
    }
    if (!status.ok()) return status;
    result_.elapsed += step_.step->elapsed;
    result_.server_cpu += step_.step->server_cpu;
    result_.operations.push_back(std::move(step_));
    return absl::OkStatus();
  }

  // Nothing may be written to the store of a real Kubernetes cluster.
  absl::Status CheckStore() {
    const absl::StatusOr<std::size_t> all = Count(KubeObjects::kPrefix);
    if (!all.ok()) return all.status();
    const absl::StatusOr<std::size_t> own = Count(KubeObjects::kOwnPrefix);
    if (!own.ok()) return own.status();
    if (*all != *own) {
      return absl::FailedPreconditionError(
          fmt::format("{} has keys that stele-bench did not write; use a server without real data",
                      KubeObjects::kPrefix));
    }
    const bool fills = options_.steps.front() == "fill";
    if (*own == objects_.size() || (fills && *own < objects_.size())) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("the server has {} objects, but --objects is {}; {}", *own, objects_.size(),
                    *own < objects_.size() ? "start --steps with fill" : "use an empty store"));
  }

  absl::StatusOr<std::size_t> Count(std::string_view prefix) {
    etcdserverpb::RangeRequest request = KubeObjects::RangeOf(prefix);
    request.set_count_only(true);
    etcdserverpb::RangeResponse response;
    absl::Status status = Send(kKubeRangePath, Framed(request));
    if (status.ok()) status = Parse(&response);
    if (!status.ok()) return status;
    return static_cast<std::size_t>(response.count());
  }

  // One operation is one transaction.
  absl::Status Fill() {
    return Charged([this] {
      absl::Status status = Write(objects_.RandomOrder(), /*measured=*/true);
      return status.ok() ? Write(objects_.RandomOrder(), /*measured=*/true) : status;
    });
  }

  absl::Status Write(std::span<const std::size_t> objects, bool measured) {
    while (!objects.empty()) {
      const auto batch = objects.first(std::min(kWritesPerTxn, objects.size()));
      objects = objects.subspan(batch.size());
      const std::string request = Framed(objects_.Rewrite(batch));
      const std::int64_t begin_ns = MonotonicNs();
      if (absl::Status status = Send(kKubeTxnPath, request); !status.ok()) return status;
      if (measured) Record(begin_ns);
      if (absl::Status status = NoteWritten(batch); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status NoteWritten(std::span<const std::size_t> objects) {
    etcdserverpb::TxnResponse response;
    if (absl::Status status = Parse(&response); !status.ok()) return status;
    if (!response.succeeded()) {
      return absl::AbortedError("the guard of an update failed; stop other writers of these keys");
    }
    revision_ = response.header().revision();
    for (const std::size_t object : objects) objects_.set_revision(object, revision_);
    return absl::OkStatus();
  }

  // One operation reads all objects. The changes before it and the check after it are not measured.
  absl::Status Lists(ListForm form) {
    call_.Clear(objects_.size() * (options_.value_size + kObjectOverheadBytes));
    for (std::uint64_t i = 0; i < options_.lists; ++i) {
      absl::Status status = Write(objects_.OnePerPage(options_.page_size), /*measured=*/false);
      if (status.ok()) status = Charged([this, form] { return List(form); });
      if (status.ok()) status = CheckKubeList(objects_, form, call_.framed());
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status List(ListForm form) {
    etcdserverpb::RangeRequest request = KubeObjects::RangeOf();
    std::size_t stride = objects_.size();
    if (form == ListForm::kPages) {
      stride = options_.page_size;
      request.set_limit(static_cast<std::int64_t>(stride));
      request.set_revision(revision_);
    }
    const std::string_view path = form == ListForm::kStream ? kKubeStreamPath : kKubeRangePath;
    call_.Clear();
    const std::int64_t begin_ns = MonotonicNs();
    for (std::size_t first = 0; first < objects_.size(); first += stride) {
      if (first > 0) request.set_key(objects_.key(first - 1) + '\0');
      absl::Status status = client_.Invoke(&call_, path, Framed(request));
      if (!status.ok()) return status;
    }
    Record(begin_ns);
    return absl::OkStatus();
  }

  // One operation lasts until both the response and the event have arrived.
  absl::Status Updates() {
    absl::Status status = options_.steps.front() == "fill" ? absl::OkStatus() : ReadRevisions();
    if (status.ok()) status = OpenWatch();
    if (!status.ok()) return status;
    return Charged([this] {
      for (std::uint64_t i = 0; i < options_.updates; ++i) {
        if (absl::Status updated = Update(objects_.RandomObject()); !updated.ok()) return updated;
      }
      return absl::OkStatus();
    });
  }

  absl::Status ReadRevisions() {
    etcdserverpb::RangeRequest request = KubeObjects::RangeOf();
    request.set_keys_only(true);
    request.set_limit(static_cast<std::int64_t>(objects_.size()));
    etcdserverpb::RangeResponse response;
    absl::Status status = Send(kKubeRangePath, Framed(request));
    if (status.ok()) status = Parse(&response);
    if (!status.ok()) return status;
    if (static_cast<std::size_t>(response.kvs_size()) != objects_.size()) {
      return absl::DataLossError("the list of keys is incomplete");
    }
    std::size_t object = 0;
    for (const mvccpb::KeyValue& found : response.kvs()) {
      objects_.set_revision(object++, found.mod_revision());
    }
    return absl::OkStatus();
  }

  absl::Status OpenWatch() {
    const etcdserverpb::RangeRequest range = KubeObjects::RangeOf();
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(range.key());
    request.mutable_create_request()->set_range_end(range.range_end());
    request.mutable_create_request()->set_prev_kv(true);
    absl::Status status = client_.Open(&watch_, kKubeWatchPath, Framed(request));
    if (status.ok()) status = client_.WaitUntil([this] { return watch_.ready(); });
    return status.ok() ? watch_.Take().status() : status;
  }

  absl::Status Update(std::size_t object) {
    const std::int64_t previous = objects_.revision(object);
    etcdserverpb::TxnRequest txn = objects_.Rewrite({&object, 1});
    etcdserverpb::Compare* guard = txn.add_compare();
    guard->set_key(objects_.key(object));
    guard->set_target(etcdserverpb::Compare::MOD);
    guard->set_mod_revision(previous);
    txn.add_failure()->mutable_request_range()->set_key(objects_.key(object));
    const std::string request = Framed(txn);

    const std::int64_t begin_ns = MonotonicNs();
    absl::Status status = Send(kKubeTxnPath, request);
    if (status.ok()) status = NoteWritten({&object, 1});
    if (status.ok()) status = client_.WaitUntil([this] { return watch_.ready(); });
    if (!status.ok()) return status;
    Record(begin_ns);
    return CheckEvent(object, previous);
  }

  absl::Status CheckEvent(std::size_t object, std::int64_t previous) {
    const absl::StatusOr<etcdserverpb::WatchResponse> response = watch_.Take();
    if (!response.ok()) return response.status();
    if (response->events_size() != 1) return absl::DataLossError("expected one event per update");
    const mvccpb::Event& event = response->events(0);
    if (event.prev_kv().mod_revision() != previous ||
        event.prev_kv().value().size() != options_.value_size) {
      return absl::DataLossError("an event has the wrong prev_kv for " + objects_.key(object));
    }
    ++result_.events;
    return objects_.Check(object, event.kv());
  }

  absl::Status Send(std::string_view path, std::string_view framed) {
    call_.Clear();
    return client_.Invoke(&call_, path, framed);
  }

  absl::Status Parse(google::protobuf::MessageLite* response) const {
    const absl::StatusOr<std::string> message(call_.Message());
    if (!message.ok()) return message.status();
    if (response->ParseFromString(*message)) return absl::OkStatus();
    return absl::DataLossError("a response cannot be parsed");
  }

  // Charges the step with the servers' CPU time for `work`, including what they do afterwards,
  // such as collecting garbage.
  absl::Status Charged(absl::FunctionRef<absl::Status()> work) {
    WaitForIdleServers(kIdleAroundRequest);
    const absl::Duration before = CpuOf(options_.server_pids);
    absl::Status status = work();
    WaitForIdleServers(kIdleAroundRequest);
    step_.step->server_cpu += CpuOf(options_.server_pids) - before;
    return status;
  }

  void WaitForIdleServers(absl::Duration interval) {
    if (options_.server_pids.empty()) return;
    for (absl::Duration waited; waited < kIdleWaitMax && !stop_.load(); waited += interval) {
      const absl::Duration before = CpuOf(options_.server_pids);
      absl::SleepFor(interval);
      if (CpuOf(options_.server_pids) - before < interval / 10) return;
    }
  }

  void Record(std::int64_t begin_ns) {
    const std::int64_t now_ns = MonotonicNs();
    step_.latency.Record(now_ns - begin_ns);
    step_.step->elapsed += absl::Nanoseconds(now_ns - begin_ns);
    result_.response_bytes += call_.framed().size();
    if (absl::Nanoseconds(now_ns - progress_ns_) < absl::Seconds(1)) return;
    progress_ns_ = now_ns;
    on_progress_({.phase = phase_,
                  .elapsed = absl::Nanoseconds(now_ns - step_begin_ns_),
                  .completed = step_.latency.count()});
  }

  const Options& options_;
  const std::atomic<bool>& stop_;
  const OnProgress& on_progress_;
  KubeObjects objects_;
  std::int64_t revision_ = 0;  // of the last write
  RunResult result_;
  OperationResult step_;  // the one under way
  std::string_view phase_;
  std::int64_t step_begin_ns_ = 0;
  std::int64_t progress_ns_ = MonotonicNs();
  CollectingCall call_;
  KubeWatch watch_;
  BlockingClient client_;  // last, because it ends the calls above
};

}  // namespace

absl::StatusOr<RunResult> RunKube(const Options& options, const Endpoint& endpoint,
                                  const std::atomic<bool>& stop, const OnProgress& on_progress) {
  return KubeRun(options, endpoint, stop, on_progress).Measure();
}

}  // namespace stele::load
