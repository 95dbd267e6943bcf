#include "src/fleet/update/updater.h"

#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/records/client_calls.h"
#include "src/command/system/program.h"
#include "src/fleet/model/text.h"
#include "src/fleet/update/download.h"
#include "src/fleet/update/progress_file.h"

namespace stele::fleet::update {
namespace {

constexpr absl::Duration kBusyPause = absl::Seconds(1);
constexpr absl::Duration kRetryPause = absl::Seconds(2);
constexpr absl::Duration kRolloutPause = absl::Seconds(5);
constexpr absl::Duration kIdlePause = absl::Seconds(30);
constexpr absl::Duration kCommandLimit = absl::Minutes(1);
constexpr size_t kMaxMessage = 500;

std::string Brief(const std::string& text) {
  return Printable(text.size() <= kMaxMessage ? text : text.substr(0, kMaxMessage) + "...");
}

absl::StatusOr<std::string> ReadBootId() {
  constexpr char kPath[] = "/proc/sys/kernel/random/boot_id";
  std::string id;
  std::ifstream(kPath) >> id;
  if (id.empty()) return absl::UnavailableError(absl::StrCat("cannot read ", kPath));
  return id;
}

}  // namespace

Updater::Updater(client::Client& client, UpdaterOptions options)
    : options_(std::move(options)),
      bundle_path_(std::filesystem::absolute(options_.directory / "update.raucb")),
      progress_path_(std::filesystem::absolute(options_.directory / "update.json")),
      rauc_(options_.settings.rauc_config),
      coordinator_(client, options_.connect, options_.host, options_.settings, options_.warn) {
  subscription_ = FollowPrefix(
      client, RolloutKey(options_.settings.group),
      [this](const Changes& /*changes*/) {
        const std::lock_guard lock(mutex_);
        has_news_ = true;
        wake_.notify_one();
      },
      [](const absl::Status& /*error*/) {});
  thread_ = std::thread([this] { Run(); });
}

Updater::~Updater() {
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void Updater::Run() {
  const absl::StatusOr<Progress> saved = LoadProgress(progress_path_);
  if (!saved.ok()) {
    options_.warn(Brief(absl::StrCat("ignoring ", progress_path_, ": ", saved.status().message())));
  }
  progress_ = saved.value_or(Progress());
  while (!is_stopped_) {
    const absl::Duration pause = Tick();
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, absl::ToChronoMilliseconds(pause),
                   [this] { return has_news_ || is_stopped_; });
    has_news_ = false;
  }
}

absl::Duration Updater::Tick() {
  const auto complain = [this](const absl::Status& error) {
    const std::string message = Brief(std::string(error.message()));
    if (std::exchange(logged_, message) != message) options_.warn("host update: " + message);
    Report(message);
    return kRetryPause;
  };
  const absl::StatusOr<Facts> facts = Observe();
  if (!facts.ok()) return complain(facts.status());
  const Decision decision = Decide(progress_, *facts);
  if (decision.action == Action::kWait) {
    if (facts->store) Report(decision.reason);
    is_system_stale_ = IsAtRest(progress_.step) && !IsSoaking();
    return PauseWhileWaiting(*facts);
  }
  const absl::Status done = Perform(decision.action);
  Progress next =
      done.ok() ? decision.next : AfterFailure(progress_, *facts, decision.action, done);
  if (next != progress_) {
    // The next step begins now, not when the action began.
    next.uptime = client::BootTime();
    Save(next, *facts);
    if (facts->store) Report("");
    return absl::ZeroDuration();
  }
  if (!done.ok()) return complain(done);
  return decision.action == Action::kReboot ? kRetryPause : absl::Milliseconds(100);
}

absl::StatusOr<Facts> Updater::Observe() {
  // The store comes first, so that a host whose RAUC fails still advances the rollout.
  absl::StatusOr<StoreFacts> store = coordinator_.Observe(NeedsRebootFacts(progress_));
  if (is_system_stale_) {
    STELE_TRY_ASSIGN(system_, rauc_.Status());
    is_system_stale_ = false;
  }
  STELE_TRY_ASSIGN(const std::string boot_id, ReadBootId());
  health_ = NeedsHealth(progress_, system_->slots) || IsSoaking() ? Brief(HealthProblem()) : "";
  Facts facts = {.boot_id = boot_id,
                 .uptime = client::BootTime(),
                 .version = options_.settings.running_version,
                 .slots = system_->slots,
                 .health = health_,
                 .health_timeout = options_.settings.health_timeout};
  if (store.ok()) {
    facts.store = *std::move(store);
  } else if (const std::string message = Brief(std::string(store.status().message()));
             std::exchange(logged_, message) != message) {
    options_.warn("host update: cannot use the store: " + message);
  }
  return facts;
}

std::string Updater::HealthProblem() {
  if (!is_agent_healthy_) return "the agent is not registered, or its engine does not answer";
  if (std::string problem = coordinator_.MemberProblem(); !problem.empty()) return problem;
  const Strings command = CommandWords(options_.settings.health_command);
  if (command.empty()) return "";
  const absl::Status status = RunProgram(command, kCommandLimit).status();
  return status.ok() ? "" : absl::StrCat("the health command failed: ", status.message());
}

absl::Status Updater::Perform(Action action) {
  std::error_code ignored;
  switch (action) {
    case Action::kWait:
    case Action::kNone:
      return absl::OkStatus();
    case Action::kDiscard:
      std::filesystem::remove(bundle_path_, ignored);
      return absl::OkStatus();
    case Action::kDownload:
      return DownloadBundle();
    case Action::kLock:
      return coordinator_.Lock();
    case Action::kUnlock:
      return coordinator_.Unlock();
    case Action::kDrain:
      return coordinator_.Drain(progress_.order.force_drain);
    case Action::kUndrain:
      return coordinator_.Undrain();
    case Action::kInstall:
      is_system_stale_ = true;
      return InstallBundle();
    case Action::kActivate:
      is_system_stale_ = true;
      return rauc_.Mark("active", progress_.new_slot);
    case Action::kRevert: {
      is_system_stale_ = true;
      STELE_TRY(rauc_.Mark("active", progress_.good_slot));
      return rauc_.Mark("bad", progress_.new_slot);
    }
    case Action::kMarkGood:
    case Action::kKeep: {
      is_system_stale_ = true;
      options_.info("host update: marking slot " + Printable(system_->boot_name) + " good");
      absl::Status marked = rauc_.Mark("good", system_->slots.booted);
      if (!marked.ok() || action == Action::kMarkGood) return marked;
      return rauc_.Mark("bad", system_->slots.other);
    }
    case Action::kReturn:
      is_system_stale_ = true;
      options_.warn(Printable(absl::StrCat("host update: the host has fallen back to slot ",
                                           system_->boot_name, "; ", progress_.good_slot,
                                           " will boot next")));
      return rauc_.Mark("active", progress_.good_slot);
    case Action::kReboot: {
      if (reboot_asked_at_ && client::BootTime() < *reboot_asked_at_ + kCommandLimit) break;
      absl::Status asked =
          RunProgram(CommandWords(options_.settings.reboot_command), kCommandLimit).status();
      if (asked.ok()) reboot_asked_at_ = client::BootTime();
      return asked;
    }
  }
  return absl::OkStatus();
}

absl::Status Updater::DownloadBundle() {
  absl::Duration shown_at = client::BootTime();
  return Download(progress_.order.bundle, bundle_path_, [&](int64_t done, int64_t total) {
    if (client::BootTime() < shown_at + kBusyPause) return true;
    Report(total > 0
               ? absl::StrCat(done >> 20, " of ", total >> 20, " MiB (", done * 100 / total, " %)")
               : absl::StrCat(done >> 20, " MiB"));
    const absl::StatusOr<StoreFacts> store = coordinator_.Observe(/*with_reboot_facts=*/false);
    shown_at = client::BootTime();
    return !is_stopped_ && (!store.ok() || store->ticket == progress_.ticket);
  });
}

absl::Status Updater::InstallBundle() {
  Report("verifying the signature");
  STELE_TRY_ASSIGN(const Manifest manifest, rauc_.Verify(bundle_path_));
  STELE_TRY(CheckManifest(manifest, progress_.order, system_->compatible,
                          options_.settings.running_version));
  return rauc_.Install(bundle_path_, [this](const std::string& line) { Report(line); });
}

void Updater::Save(const Progress& next, const Facts& facts) {
  const Progress before = std::exchange(progress_, next);
  if (progress_.cause != before.cause) progress_.cause = Brief(progress_.cause);
  if (const absl::Status saved = SaveProgress(progress_path_, progress_); !saved.ok()) {
    const std::string message = Brief(std::string(saved.message()));
    options_.warn("host update: " + message);
    progress_ = AfterFailedSave(progress_, facts, message);
  }
  if (progress_.step == before.step && progress_.ticket == before.ticket) return;
  logged_.clear();
  reboot_asked_at_.reset();
  options_.info(Printable(absl::StrCat("host update to ", progress_.order.version, ": ",
                                       NameOf(progress_.step), progress_.cause.empty() ? "" : ": ",
                                       progress_.cause)));
}

// A report that fails is made up for by a later one.
void Updater::Report(const std::string& message) {
  coordinator_
      .Publish({.group = options_.settings.group,
                .slot = system_ ? system_->boot_name : "",
                .version = options_.settings.running_version,
                .ticket = progress_.ticket,
                .step = progress_.step,
                .cause = progress_.cause,
                .health = health_,
                .message = Brief(message)})
      .IgnoreError();
}

absl::Duration Updater::PauseWhileWaiting(const Facts& facts) const {
  if (!IsAtRest(progress_.step) || IsSoaking()) return kBusyPause;
  if (!facts.store || !facts.health.empty() || !facts.store->ticket.empty()) return kRetryPause;
  const std::optional<Rollout>& rollout = coordinator_.rollout();
  return rollout && rollout->IsActive() ? kRolloutPause : kIdlePause;
}

bool Updater::IsSoaking() const {
  const std::optional<Rollout>& rollout = coordinator_.rollout();
  const Turn* turn = rollout && rollout->IsActive() ? rollout->TurnOf(options_.host.name) : nullptr;
  return turn != nullptr && turn->state == Turn::State::kSoaking;
}

}  // namespace stele::fleet::update
