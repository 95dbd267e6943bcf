// Seeded workloads on RocksDB, with different value sizes, compressibility and patterns of
// overwrites, deletes and leases. What counts against the quota is compared with what etcd needs.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "proto/command.pb.h"
#include "src/storage/engine/rocks_engine.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/state_machine/space_use.h"
#include "tests/storage/mvcc/version_bytes.h"

namespace stele::storage {
namespace {

constexpr std::uint64_t kQuota = 5 << 20;
constexpr std::uint64_t kLiveBytes = kQuota / 10 * 8;
// etcd's page element, revision and smallest protobuf fields; and its empty database.
constexpr std::uint64_t kEtcdBytesPerKey = 16 + 17 + 10;
constexpr std::uint64_t kEtcdEmptyBytes = 16 << 10;
constexpr std::int64_t kLeases = 4;

class SpaceWorkload {
 public:
  explicit SpaceWorkload(std::uint64_t seed) : random_(seed), seed_(seed) {
    EXPECT_NE(::mkdtemp(dir_.data()), nullptr);
    for (char& byte : noise_) byte = static_cast<char>(random_());
    Open();
  }
  ~SpaceWorkload() {
    store_.reset();
    engine_.reset();
    std::filesystem::remove_all(dir_);
  }
  SpaceWorkload(const SpaceWorkload&) = delete;
  SpaceWorkload& operator=(const SpaceWorkload&) = delete;

  void Run() {
    for (int round = 0; round < 12; ++round) {
      Fill();
      if (Below(3) == 0) Restart();
      Change();
      Compact();
      CheckAfterCompaction();
    }
    ASSERT_EQ(Reclaim(), absl::OkStatus());
    EXPECT_LT(Space().garbage, 16U << 10U);
    EXPECT_LT(Space().total, InEtcd() + InEtcd() / 10 + (64 << 10));
    EXPECT_GE(Space().in_use, Incompressible());
  }

  void DeleteAllBesideAReader() {
    Fill();
    std::shared_ptr<const ReadView> reader = store_->View();
    while (!live_.empty()) Delete(live_.begin()->first);
    Compact();
    EXPECT_LE(Space().in_use, InEtcd());
    EXPECT_TRUE(absl::IsAborted(Reclaim()));
    reader.reset();
    EXPECT_EQ(Reclaim(), absl::OkStatus());
    EXPECT_LT(Space().total, 64U << 10U);
  }

 private:
  struct Live {
    std::uint64_t bytes = 0;  // in etcd
    std::uint64_t random_bytes = 0;
    std::int64_t lease = 0;
  };

  std::uint64_t Below(std::uint64_t bound) { return random_() % bound; }
  static std::string KeyOf(int number) { return absl::StrCat("/key/", number); }
  SpaceUse Space() const { return MeasureSpace(engine_->Stats(), store_->kept_data()); }
  std::uint64_t InEtcd() const { return kEtcdEmptyBytes + live_bytes_; }
  std::uint64_t Incompressible() const {
    std::uint64_t bytes = 0;
    for (const auto& [number, live] : live_) bytes += live.random_bytes;
    return bytes / 10 * 9;
  }
  absl::Status Reclaim() {
    std::atomic<bool> given_up = false;
    return engine_->ReclaimSpace(&given_up);
  }

  void Open() {
    RocksEngineOptions options;
    options.memtable_bytes = 1 << 20;
    options.table_file_bytes = 256 << 10;
    engine_ = *OpenRocksEngine(dir_ + "/store", options);
    store_ = *StateMachine::Open(engine_.get(), {});
  }

  // Sometimes with an outdated count or none, as after an earlier release has run.
  void Restart() {
    const bool keeps_count = Below(2) == 0;
    const auto count = *engine_->Snapshot()->Get(Family::kMeta, kKeptBytesKey);
    const auto batch = engine_->NewBatch();
    if (!keeps_count) batch->Put(Family::kMeta, kKeptBytesKey, former_count_);
    former_count_ = count.value_or("");
    ASSERT_TRUE(engine_->Write(batch.get()).ok() && engine_->Flush().ok());
    ASSERT_EQ(engine_->DurableMeta(kKeptBytesKey),
              engine_->Snapshot()->Get(Family::kMeta, kKeptBytesKey));
    store_.reset();
    engine_.reset();
    Open();
    ASSERT_TRUE(store_->CountKeysStep().ok());
    EXPECT_EQ(store_->kept_data().is_complete, keeps_count);
  }

  void Apply(const stelepb::Command& command) {
    ApplyOutput output;
    const raft::Entry entry{{store_->applied_index().Next(), {1}},
                            raft::EntryType::kNormal,
                            raft::Payload(command.SerializeAsString())};
    ASSERT_EQ(store_->Apply({entry}, &output), absl::OkStatus());
  }

  // The seed chooses one kind of value, or a mixture.
  void Put(int number) {
    constexpr std::array<std::uint64_t, 3> kSizes = {2000, 40'000, 400'000};
    constexpr std::array<std::uint64_t, 2> kRandomPercent = {100, 10};
    const std::uint64_t size = Below(kSizes.at(seed_ % 4 < 3 ? seed_ % 4 : Below(3)));
    const std::uint64_t percent = kRandomPercent.at(seed_ % 3 < 2 ? seed_ % 3 : Below(2));
    const Live live{kEtcdBytesPerKey + KeyOf(number).size() + size, size * percent / 100,
                    static_cast<std::int64_t>(Below(kLeases + 1))};
    stelepb::Command command;
    command.mutable_put()->set_key(KeyOf(number));
    command.mutable_put()->set_value(noise_.substr(Below(noise_.size() / 2), live.random_bytes));
    command.mutable_put()->mutable_value()->resize(size);
    command.mutable_put()->set_lease(live.lease);
    command.set_time_ms(1'800'000'000'000);
    Apply(command);
    live_bytes_ += live.bytes - live_[number].bytes;
    live_[number] = live;
  }

  void Forget(int number) { live_bytes_ -= live_.extract(number).mapped().bytes; }

  void Delete(int number) {
    stelepb::Command command;
    command.mutable_delete_range()->set_key(KeyOf(number));
    Apply(command);
    Forget(number);
  }

  void Fill() {
    for (std::int64_t lease = 1; lease <= kLeases; ++lease) {
      stelepb::Command command;  // refused if the lease exists
      command.mutable_lease_grant()->set_id(lease);
      command.mutable_lease_grant()->set_ttl_seconds(60);
      Apply(command);
    }
    while (live_bytes_ < kLiveBytes) Put(next_key_++);
  }

  void Change() {
    enum Pattern {
      kScatteredPuts,
      kHotKey,
      kScatteredDeletes,
      kOldestDeleted,
      kRevoked,
      kPatterns
    };
    const std::uint64_t pattern = Below(kPatterns);
    const std::uint64_t one_in = 2 + Below(8);
    const auto lease = static_cast<std::int64_t>(1 + Below(kLeases));
    for (const auto& [number, live] : std::map(live_)) {
      if (pattern == kRevoked && live.lease == lease) Forget(number);
      if (Below(one_in) != 0) continue;
      if (pattern == kScatteredPuts) Put(number);
      if (pattern == kHotKey) Put(0);
      if (pattern == kScatteredDeletes) Delete(number);
      if (pattern == kOldestDeleted) Delete(live_.begin()->first);
    }
    stelepb::Command command;
    command.mutable_lease_revoke()->set_id(lease);
    if (pattern == kRevoked) Apply(command);
  }

  // The count after a restart runs beside the compaction.
  void Compact() {
    stelepb::Command command;
    command.mutable_put()->set_key("/last");  // the changes of the compact revision are kept
    Apply(command);
    command.mutable_compact()->set_revision(store_->View()->current_revision());
    Apply(command);
    for (bool more = true; more;) {
      more = *store_->CountKeysStep();
      more |= *store_->CompactStep();
    }
  }

  void CheckAfterCompaction() {
    EXPECT_EQ(store_->kept_data().version_bytes, ScanVersionBytes(*engine_));
    EXPECT_LE(Space().in_use, InEtcd());
    if (!IsWorthReclaiming(Space(), kQuota, 100 * kQuota)) return;
    ASSERT_EQ(Reclaim(), absl::OkStatus());
    EXPECT_FALSE(IsWorthReclaiming(Space(), kQuota, 100 * kQuota));
    EXPECT_GE(Space().in_use, Incompressible());
  }

  std::mt19937_64 random_;
  const std::uint64_t seed_;
  std::string dir_ = ::testing::TempDir() + "/stele-space-XXXXXX";
  std::string noise_ = std::string(1 << 20, '\0');
  std::string former_count_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<StateMachine> store_;
  std::map<int, Live> live_;
  std::uint64_t live_bytes_ = 0;
  int next_key_ = 0;
};

void RunSeeds(std::uint64_t from, std::uint64_t to) {
  for (std::uint64_t seed = from; seed < to && !::testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    SpaceWorkload(seed).Run();
  }
}

TEST(SpaceModelTest, EachKindOfValue) { RunSeeds(0, 12); }
// A seed takes about 3 s, of which most is waiting, so the seeds are shared between processes.
TEST(SpaceModelTest, ManySeedsFrom12) { RunSeeds(12, 69); }
TEST(SpaceModelTest, ManySeedsFrom69) { RunSeeds(69, 126); }
TEST(SpaceModelTest, ManySeedsFrom126) { RunSeeds(126, 183); }
TEST(SpaceModelTest, ManySeedsFrom183) { RunSeeds(183, 240); }
TEST(SpaceModelTest, ReclaimingFailsWhileAReaderHoldsTheData) {
  SpaceWorkload(9).DeleteAllBesideAReader();
}

}  // namespace
}  // namespace stele::storage
