// The rooms of a single member in one thread: the daemon's own MemberStorage and Replica, on real
// files, but nothing runs unless RunRooms is called. What a request costs from its handler to its
// answer is then a number of instructions that hardly varies (bench/paths/count_instructions).
//
// Not thread-safe.
#pragma once

#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "src/server/api/method_rows.h"
#include "src/server/front/http_routes.h"
#include "src/server/member/replica.h"
#include "src/server/peer/peer_network.h"
#include "src/server/watch/watch_service.h"
#include "src/storage/posix_file_system.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::paths {

struct MemberSetup {
  std::vector<std::string> flags = {};  // of steled
  // Null: the member is alone, and leads at once. Otherwise it outlives the member.
  server::PeerNetwork* network = nullptr;
  storage::ApplyRule apply_rule = storage::kNewestApplyRule;
  std::uint64_t seed = 1;
};

class OneMember final : public server::Transport, public server::Host, public server::HttpRoutes {
 public:
  // Uses the log and store below `dir`, or creates them.
  explicit OneMember(const std::string& dir, const MemberSetup& setup = {});
  ~OneMember() override;
  OneMember(const OneMember&) = delete;
  OneMember& operator=(const OneMember&) = delete;

  const server::MethodTable& methods() const { return methods_; }
  server::Replica& replica() const { return *replica_; }
  server::CurrentStore& store() const { return *storage_.store(); }
  // The messages for other members since the last call.
  std::vector<raft::Message> TakeSent() { return std::exchange(sent_, {}); }
  // Until no room has anything left to do.
  void RunRooms();

  // Transport.
  void Send(std::vector<raft::Message> messages) override;
  // Host: time stands still and there are no threads, so that nothing happens by itself.
  absl::Duration Now() const override { return absl::Hours(1); }
  // A date in 2027, so that time stamps have their real size.
  std::int64_t UnixMilliseconds() const override { return 1'800'000'000'000; }
  void Sleep(absl::Duration /*time*/) override {}
  void Wait(absl::Duration /*time*/) override {}
  void Notify() override {}
  std::uint64_t RandomBits() override { return random_(); }
  std::unique_ptr<server::Worker> StartWorker(std::string /*name*/,
                                              std::function<void()> /*body*/) override {
    return nullptr;
  }
  std::shared_ptr<server::Wakeup> MakeWakeup() override { return nullptr; }
  std::unique_ptr<server::Runner> MakeRunner(server::Pump* /*pump*/,
                                             std::string /*name*/) override {
    return nullptr;
  }
  void Exit() override;
  // HttpRoutes.
  void Handle(const server::HttpRequest& /*request*/, server::HttpRespond respond) override {
    respond({});
  }

 private:
  void MakeReplica();
  void MakeMethods();

  std::mt19937_64 random_;
  const server::Options options_;
  const server::Common common_{options_, *this};
  storage::PosixFileSystem file_system_;
  server::LocalDisk disk_{&file_system_};
  const std::unique_ptr<server::DataDir> data_dir_;
  server::Lifecycle lifecycle_{this};
  server::BootState boot_{&file_system_, data_dir_.get(), &lifecycle_};
  server::MemberStorage storage_;
  std::unique_ptr<server::Replica> replica_;
  std::unique_ptr<server::WatchService> watches_;
  server::MethodRows methods_;
  std::vector<raft::Message> sent_;
};

}  // namespace stele::paths
