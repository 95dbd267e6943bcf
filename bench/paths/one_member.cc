#include "bench/paths/one_member.h"

#include <cstdlib>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/api/kv.h"
#include "src/server/api/quota.h"
#include "src/server/flags/command_line.h"
#include "src/server/recovery/node_parts.h"

namespace stele::paths {
namespace {

server::Options OptionsOf(const std::string& dir, std::vector<std::string> flags) {
  flags.insert(flags.end(), {"--data-dir=" + dir, "--disk-reserve-bytes=0"});
  auto line = server::ParseCommandLine(flags, {});
  STELE_CHECK(line.ok());
  return std::move(line->options);
}

std::unique_ptr<server::DataDir> OpenDataDir(storage::FileSystem* fs, const std::string& dir) {
  auto data_dir = server::DataDir::Open(fs, dir);
  STELE_CHECK(data_dir.ok());
  return *std::move(data_dir);
}

void MustNotFail(const absl::Status& status) { STELE_CHECK(status.ok()); }

}  // namespace

OneMember::OneMember(const std::string& dir, const MemberSetup& setup)
    : random_(setup.seed),
      options_(OptionsOf(dir, setup.flags)),
      data_dir_(OpenDataDir(&file_system_, dir)),
      storage_({&options_, &common_.memory_budget, this, &disk_, data_dir_.get(), &lifecycle_,
                &boot_, [this] { return server::PlanBootstrap(options_); }},
               {.store_failed = MustNotFail, .damaged = MustNotFail, .disk_level = nullptr}) {
  spdlog::set_level(spdlog::level::off);  // the standard output is for results
  MustNotFail(storage_.WatchDisk(/*give_up=*/[] { return true; }));
  MustNotFail(storage_.Recover());
  MakeReplica();
  MakeMethods();
  replica_->proposals().set_apply_rule(setup.apply_rule);
  if (setup.network != nullptr) return;
  replica_->raft_loop().Post(server::CampaignInput{});
  RunRooms();
  STELE_CHECK(replica_->facts().is_leader);
}

OneMember::~OneMember() {
  replica_->proposals().Shutdown();
  replica_->reads().Shutdown();
}

void OneMember::Send(std::vector<raft::Message> messages) {
  for (raft::Message& message : messages) sent_.push_back(std::move(message));
}

void OneMember::Exit() { std::_Exit(1); }

void OneMember::RunRooms() {
  for (bool worked = true; worked;) {
    worked = replica_->raft_loop().RunOnce();
    worked |= replica_->apply_loop().RunOnce();
    worked |= replica_->reads().RunOnce();
    worked |= replica_->watch_hub().RunOnce();
  }
}

void OneMember::MakeReplica() {
  server::Replica::Outputs outputs;
  outputs.applied = [](storage::ApplyOutput* /*output*/) {};
  outputs.compacted = [] {};
  outputs.store_failed = MustNotFail;
  outputs.log_failed = MustNotFail;
  outputs.leader_known = [](bool /*known*/) {};
  outputs.apply_here = [] {};
  outputs.wake_watch = [] {};
  replica_ = std::make_unique<server::Replica>(&common_, &storage_);
  replica_->Connect(this, /*forwarder=*/nullptr, std::move(outputs));
  replica_->reads().set_wakes([this] { replica_->raft_loop().Post(server::WakeInput{}); }, [] {});
}

// Without ports.in_background, the handlers answer on this thread.
void OneMember::MakeMethods() {
  server::ClientPorts ports;
  ports.facts = replica_.get();
  ports.proposer = &replica_->proposals();
  ports.reader = &replica_->reads();
  ports.compaction = &replica_->apply_loop();
  ports.random = [this] { return random_(); };
  const auto no_quota = std::make_shared<const server::Quota>(
      -1, replica_.get(), &replica_->proposals(), &replica_->reads());
  server::AddKvMethods({}, ports, no_quota, &methods_);
  watches_ = std::make_unique<server::WatchService>(&replica_->watch_hub());
  methods_.Add(watches_->WatchMethod());
}

}  // namespace stele::paths
