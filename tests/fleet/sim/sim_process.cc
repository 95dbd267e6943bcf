#include "tests/fleet/sim/sim_process.h"

#include <utility>

namespace stele::fleet::sim {
namespace {

constexpr absl::Duration kStoreTimeout = absl::Seconds(2);

}  // namespace

struct SimProcess::Watch {
  std::string prefix;
  std::function<void(Changes)> on_changes;
  absl::Duration last_arrival = absl::ZeroDuration();
};

void SimProcess::Start() {
  agent_.emplace(AgentOptions{host_.host}, *this, *this, *this);
  host_.on_exit = [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->Deliver(absl::Milliseconds(20),
                  [process = self.get()] { process->agent_->OnEngineEvent(); });
  };
  Wake();
}

void SimProcess::SetPaused(bool is_paused) {
  is_paused_ = is_paused;
  if (!is_paused) Wake();
}

void SimProcess::Deliver(absl::Duration delay, std::function<void()> task) {
  time_.After(delay, [weak = weak_from_this(), task = std::move(task)] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->waiting_.push_back(task);
    if (!self->is_paused_) self->Wake();
  });
}

void SimProcess::Wake() {
  for (const auto& task : std::exchange(waiting_, {})) task();
  const Uptime next = agent_->Step();
  idle_steps_ = next <= host_.uptime() ? idle_steps_ + 1 : 0;
  if (idle_steps_ > 1000) return time_.Violate("the agent of " + host_.host.name + " spins");
  if (next >= wake_at_) return;
  wake_at_ = next;
  Deliver(next - host_.uptime(), [this, next] {
    if (wake_at_ == next) wake_at_ = kNever;
  });
}

// A request may be lost, and may take effect long after its caller has given up.
template <typename Result>
void SimProcess::CallStore(std::function<Result()> work, std::function<void(Result)> done) {
  auto once = std::make_shared<std::function<void(Result)>>(std::move(done));
  const auto answer = [once](Result result) {
    if (*once) std::exchange(*once, nullptr)(std::move(result));
  };
  Deliver(kStoreTimeout, [answer] { answer(absl::DeadlineExceededError("no answer")); });
  if (host_.is_cut_off) return;
  time_.After(host_.Delay(1, 10),
              [weak = weak_from_this(), &store = store_, work = std::move(work), answer] {
                if (!store.is_up()) return;
                const Result result = work();
                const auto self = weak.lock();
                if (self == nullptr || self->host_.is_cut_off) return;
                self->Deliver(self->host_.Delay(1, 10), [answer, result] { answer(result); });
              });
}

void SimProcess::Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) {
  CallStore<absl::StatusOr<int64_t>>(
      [&store = store_, ttl_seconds] { return store.Grant(ttl_seconds); }, std::move(done));
}

void SimProcess::Renew(int64_t lease, std::function<void(absl::Status)> done) {
  CallStore<absl::Status>([&store = store_, lease] { return store.Renew(lease); }, std::move(done));
}

void SimProcess::Commit(Transaction transaction,
                        std::function<void(absl::StatusOr<Outcome>)> done) {
  CallStore<absl::StatusOr<Outcome>>(
      [&store = store_, transaction] { return store.Commit(transaction); }, std::move(done));
}

std::unique_ptr<Subscription> SimProcess::Follow(std::string prefix,
                                                 std::function<void(Changes)> on_changes) {
  struct Owner final : Subscription {
    std::shared_ptr<Watch> watch;
  };
  auto owner = std::make_unique<Owner>();
  owner->watch = std::make_shared<Watch>(Watch{std::move(prefix), std::move(on_changes)});
  Deliver(host_.Delay(1, 10), [this, weak = std::weak_ptr(owner->watch)] { Connect(weak); });
  return owner;
}

// A watch breaks when its host misses an event, and is opened again some time after.
void SimProcess::Connect(const std::weak_ptr<Watch>& weak) {
  const auto send = [this, weak](Changes changes) {
    const std::shared_ptr<Watch> watch = weak.lock();
    if (watch == nullptr) return false;
    if (host_.is_cut_off || !store_.is_up()) {
      Deliver(time_.Millis(300, 3000), [this, weak] { Connect(weak); });
      return false;
    }
    std::erase_if(changes.entries,
                  [&](const Entry& entry) { return !entry.key.starts_with(watch->prefix); });
    if (changes.entries.empty() && !changes.is_snapshot) return true;
    watch->last_arrival = std::max(watch->last_arrival, time_.now() + host_.Delay(1, 10));
    Deliver(watch->last_arrival - time_.now(), [weak, changes] {
      if (const auto open = weak.lock()) open->on_changes(changes);
    });
    return true;
  };
  const std::shared_ptr<Watch> watch = weak.lock();
  if (watch != nullptr && send(store_.Snapshot(watch->prefix))) store_.Listen(send);
}

// An engine that goes down during a call may have done the work.
template <typename Result>
void SimProcess::CallEngine(absl::Duration delay, std::function<Result()> work,
                            std::function<void(Result)> done) {
  const bool was_up = host_.is_engine_up;
  time_.After(was_up ? delay : absl::Milliseconds(1),
              [weak = weak_from_this(), &host = host_, boot = host_.booted_at, was_up,
               work = std::move(work), done = std::move(done)] {
                if (host.booted_at != boot) return;
                const Result down = absl::UnavailableError("the engine does not answer");
                const Result result = was_up ? work() : down;
                const auto self = weak.lock();
                if (self == nullptr) return;
                self->Deliver(host.Delay(1, 5),
                              [done, answer = host.is_engine_up ? result : down] { done(answer); });
              });
}

void SimProcess::List(std::function<void(absl::StatusOr<std::vector<Container>>)> done) {
  CallEngine<absl::StatusOr<std::vector<Container>>>(
      host_.Delay(5, 50),
      [&host = host_] {
        std::vector<Container> all;
        for (const auto& [id, container] : host.containers) all.push_back(container.seen);
        return all;
      },
      std::move(done));
}

void SimProcess::Pull(const Assignment& assignment,
                      std::function<void(absl::StatusOr<Image>)> done) {
  CallEngine<absl::StatusOr<Image>>(
      host_.Delay(5, 300), [&host = host_, assignment] { return host.Pull(assignment); },
      std::move(done));
}

void SimProcess::ListVolumes(std::function<void(absl::StatusOr<LocalVolumes>)> done) {
  const auto list = [&host = host_] {
    LocalVolumes all;
    for (const std::string& name : host.volumes) {
      all[name] = host.labels.contains(name) ? LocalVolume{host.labels.at(name)} : LocalVolume();
    }
    return all;
  };
  CallEngine<absl::StatusOr<LocalVolumes>>(host_.Delay(5, 50), list, std::move(done));
}

// The agent writes these files itself, so nothing of it happens after a crash.
void SimProcess::LabelVolume(const Volume& record, Done done) {
  Deliver(host_.Delay(1, 20), [this, record, done] { done(host_.Label(record)); });
}

void SimProcess::SaveMark(const SavedMark& mark, Done done) {
  Deliver(host_.Delay(1, 20), [this, mark, done] {
    if (host_.is_full) return done(absl::UnknownError("no space left on device"));
    host_.mark = mark;
    done(absl::OkStatus());
  });
}

void SimProcess::SetInterrupted(const std::string& instance, bool is_interrupted) {
  host_.interrupted.erase(instance);
  if (is_interrupted) host_.interrupted.insert(instance);
}

void SimProcess::RemoveVolume(const std::string& name, Done done) {
  const auto remove = [&host = host_, name] {
    host.volumes.erase(name);
    host.labels.erase(name);
    return absl::OkStatus();
  };
  CallEngine<absl::Status>(host_.Delay(5, 50), remove, std::move(done));
}

void SimProcess::Run(const Assignment& assignment,
                     std::function<void(absl::StatusOr<Container>)> done) {
  const auto create = [&host = host_, assignment] {
    host.Create(assignment);
    return absl::OkStatus();
  };
  CallEngine<absl::Status>(
      host_.Delay(50, 300), create, [this, id = assignment.id, done](const absl::Status& created) {
        if (!created.ok()) return done(created);
        CallEngine<absl::StatusOr<Container>>(
            host_.Delay(50, 400),
            [&host = host_, id, now = time_.now()] { return host.Start(id, now); }, done);
      });
}

void SimProcess::Stop(const std::string& instance, absl::Duration grace, Done done) {
  const auto stop = [&host = host_, instance] {
    host.Exit(instance, 143);
    return absl::OkStatus();
  };
  CallEngine<absl::Status>(std::min(grace, host_.Delay(20, 800)), stop, std::move(done));
}

void SimProcess::Remove(const std::string& instance, absl::Duration grace, bool /*keeps_output*/,
                        Done done) {
  const auto remove = [&host = host_, instance] {
    host.Exit(instance, 143);
    host.containers.erase(instance);
    return absl::OkStatus();
  };
  CallEngine<absl::Status>(std::min(grace, host_.Delay(20, 800)), remove, std::move(done));
}

void SimProcess::Check(const ContainerSpec& spec, const Container& container, Done done) {
  const bool is_open =
      !spec.health.command.empty() ||
      (spec.image != "loopback" && (spec.ports.empty() || spec.ports[0].container == 80));
  const bool serves = is_open && host_.Serves(container.instance);
  Deliver(absl::Milliseconds(2), [serves, done = std::move(done)] {
    done(serves ? absl::OkStatus() : absl::UnknownError("connection refused"));
  });
}

absl::Status SimProcess::SetDeadline(const std::string& instance, Uptime deadline) {
  host_.deadlines[instance] = deadline;
  return absl::OkStatus();
}

}  // namespace stele::fleet::sim
