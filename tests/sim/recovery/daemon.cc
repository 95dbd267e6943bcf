#include "tests/sim/recovery/daemon.h"

#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/backup/feature.h"
#include "src/features/follow/feature.h"
#include "src/features/import/feature.h"
#include "src/features/pods/feature.h"
#include "src/features/spares/feature.h"
#include "src/server/flags/command_line.h"
#include "src/server/node/start_phases.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

server::Options ParseOptions(const std::vector<std::string>& arguments) {
  server::AddFlagsOf(server::MakeFeatures());
  absl::StatusOr<server::CommandLine> line = server::ParseCommandLine(arguments, {});
  if (!line.ok()) throw Violation("refused flags: " + std::string(line.status().message()));
  return std::move(line->options);
}

}  // namespace

Daemon::Daemon(const std::vector<std::string>& arguments, Dependencies deps)
    : deps_(std::move(deps)),
      options_(ParseOptions(arguments)),
      scheduler_(std::make_shared<Scheduler>(deps_.queue,
                                             [this](std::string_view line) {
                                               if (is_alive()) deps_.log(line);
                                             })),
      host_(scheduler_.get(), deps_.seed, [this] { End(/*starts_over=*/false); }),
      common_{.options = options_,
              .host = host_,
              .memory_budget = server::PlanMemory(server::kCacheBytesMin, 0, std::nullopt),
              .apply_rule = deps_.program.apply_rule},
      network_(deps_.switchboard, {deps_.machine, scheduler_}, &host_) {
  lifecycle_.set_on_removed([this] { host_.Notify(); });
  lifecycle_.set_start_over([this] { End(/*starts_over=*/true); });
  host_.StartWorker("main", [this] { Main(); });
}

Daemon::~Daemon() {
  host_.UnwindThreads();
  deps_.switchboard->Hangup(scheduler_.get(), halted_silently_);
  network_.loop().Stop();
  scheduler_->DropTasks();
  if (!has_parts_) return;
  member_->replica().proposals().Shutdown();
  member_->replica().reads().Shutdown();
  member_->threads().Stop([] {});
  member_->peers().Close();
}

void Daemon::AskToStop() {
  stop_asked_ = true;
  host_.Notify();
}

void Daemon::Halt(bool silently) {
  scheduler_->End();
  halted_silently_ = silently;
}

void Daemon::End(bool starts_over) {
  if (is_alive()) deps_.ended(starts_over);
  throw ProcessEnd{};
}

absl::Status Daemon::Start() {
  features_.push_back(server::MakeImportFeature());
  features_.push_back(server::MakeSparesFeature());
  features_.push_back(server::MakePodsFeature());
  features_.push_back(server::MakeBackupFeature(
      [this](const auto&...) { return deps_.program.open_archive(&host_); }));
  if (deps_.program.open_source) {
    features_.push_back(server::MakeFollowFeature(
        [this](auto* /*member*/) { return deps_.program.open_source(scheduler_, &host_); }));
  }
  const auto make_member = [this](server::Options options, const auto& /*give_up*/) {
    options_ = std::move(options);
    return MakeMember();
  };
  return server::StartMember(
      options_, {&host_, deps_.disk->files(), [this](auto...) { return IsEnding(); }, &features_,
                 make_member, [this] { return ServePeers(); }, absl::OkStatus});
}

absl::StatusOr<server::ClusterMember*> Daemon::MakeMember() {
  auto data_dir = server::DataDir::Open(deps_.disk->files(), options_.data_dir);
  if (!data_dir.ok()) return data_dir.status();
  data_dir_ = *std::move(data_dir);
  const auto open_port = [this](const server::MethodRows* methods) {
    const std::string& url = options_.initial_advertise_peer_urls.front();
    deps_.switchboard->Listen(url, {deps_.machine, scheduler_, methods});
    return std::shared_ptr<void>(nullptr, [this, url](void*) { deps_.switchboard->Close(url); });
  };
  member_ = std::make_unique<server::ClusterMember>(server::ClusterMember::Dependencies{
      &common_, deps_.disk, &network_, data_dir_.get(), &lifecycle_, open_port});
  return member_.get();
}

absl::Status Daemon::ServePeers() {
  has_parts_ = true;
  for (const auto& feature : features_) STELE_TRY(member_->Attach(feature.get()));
  member_->Tell(&server::Feature::Connect, &ports_);
  if (deps_.program.open_client_port) client_methods_ = deps_.program.open_client_port(this);
  deps_.switchboard->Listen(options_.initial_advertise_peer_urls.front(),
                            {deps_.machine, scheduler_, member_->peers().methods()});
  return absl::OkStatus();
}

void Daemon::Main() {
  const absl::Status status = Start();
  is_ready_ = status.ok();
  if (is_ready_ && deps_.program.background) {
    host_.StartWorker("background", [this] { deps_.program.background(this); });
  }
  const bool serves = is_ready_ && client_methods_ != nullptr;
  const std::string url = ClientUrlOf(deps_.machine);
  if (serves) {
    deps_.switchboard->Listen(url, {deps_.machine, scheduler_, client_methods_.get()});
  }
  while (is_ready_ && !IsEnding()) host_.Wait(absl::Hours(1));
  const auto close_client_port = [&] {
    is_ready_ = false;
    if (serves) deps_.switchboard->Close(url);
  };
  if (lifecycle_.raft_runs()) member_->Stop(close_client_port, [] {});
  if (lifecycle_.removed()) {
    if (member_->Return([this] { return stop_asked_; })) End(/*starts_over=*/true);
    spdlog::critical("{}", member_->RemovedMessage());
  } else if (!status.ok() && !absl::IsCancelled(status)) {
    spdlog::critical("{}", std::string(status.message()));
  }
  End(/*starts_over=*/false);
}

}  // namespace stele::sim
