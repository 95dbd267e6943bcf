// The apply loop over an engine whose flushes take time, which those of the simulator do not.
#include "src/server/replication/apply_loop.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::server {
namespace {

struct SlowlyFlushingEngine final : storage::MemEngine {
  absl::Status StartFlush() override {
    ++under_way;
    return absl::OkStatus();
  }
  bool IsFlushing() override { return under_way > 0; }

  int under_way = 0;
};

ApplyLoop::Outputs OutputsForNobody() {
  ApplyLoop::Outputs outputs;
  outputs.publish = [](storage::ApplyOutput*) {};
  outputs.resolve = [](const auto&) {};
  outputs.applied = [](raft::Index, bool) {};
  outputs.release_log = [](const ReleaseInput&) {};
  outputs.fail_stop = [](const absl::Status& status) { ADD_FAILURE() << status; };
  return outputs;
}

void ApplyOneByOne(ApplyLoop* loop, int entries) {
  for (int i = 0; i < entries; ++i) {
    ApplyWork work;
    work.entries.emplace_back().id = {raft::Index{loop->applied_index() + 1}, raft::Term{1}};
    loop->PostWithoutWaking(std::move(work));
    loop->RunOnce();
  }
}

TEST(ApplyLoopTest, AsksForNoFlushWhileOneIsUnderWay) {
  sim::SimFileSystem files(1);
  ASSERT_TRUE(files.CreateDir("/store").ok());
  const auto store = CurrentStore::Open(&files, "/store", "", [](const std::string& /*dir*/) {
    return absl::StatusOr<std::unique_ptr<storage::Engine>>(
        std::make_unique<SlowlyFlushingEngine>());
  });
  ASSERT_TRUE(store.ok()) << store.status();
  auto& engine = dynamic_cast<SlowlyFlushingEngine&>((*store)->engine());
  const BootTimeClock clock;
  ApplyLoop loop({.snapshot_count = 10, .unflushed_max = 50}, store->get(), &clock,
                 OutputsForNobody());

  for (int round = 0; round < 2; ++round) {
    ApplyOneByOne(&loop, 50);
    EXPECT_EQ(engine.under_way, 0);
    ApplyOneByOne(&loop, 100);
    EXPECT_EQ(engine.under_way, 1);
    ASSERT_TRUE(engine.Flush().ok());
    engine.under_way = 0;
  }
}

}  // namespace
}  // namespace stele::server
