// The machine crashes at every disk operation of an import, of the move of a nested import, and of
// an undo. etcd may be started before Stele is started again.
#include <functional>
#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/import_record.h"
#include "src/storage/member/import_staging.h"
#include "src/storage/member/member_switch.h"
#include "src/storage/member/migrate.h"
#include "src/storage/member/undo_import.h"
#include "src/storage/replace_file.h"
#include "tests/sim/recovery/etcd_model.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::server {
namespace {

constexpr char kMovedDir[] = "/stele-switch-test";  // not on the real disk
constexpr char kEtcdWalFile[] = "/wal/0000000000000000-0000000000000000.wal";

std::string InMoved(const std::string& path) { return kMovedDir + path; }

// The stores are in memory; their crash safety is tested with RocksDB.
class FilesOnlyDisk final : public Disk {
 public:
  explicit FilesOnlyDisk(storage::FileSystem* fs) : fs_(fs) {}
  storage::FileSystem* files() override { return fs_; }
  OpenedEngine OpenStore(const std::string& dir,
                         const storage::RocksEngineOptions& /*options*/) override {
    return OpenStoreReadOnly(dir);
  }
  OpenedEngine OpenStoreReadOnly(const std::string& /*dir*/) override {
    return std::make_unique<storage::MemEngine>();
  }
  absl::StatusOr<DiskSize> Measure(const std::string& /*path*/) override { return DiskSize(); }
  storage::LogStoreOptions LogOptions(const std::string& /*dir*/) override {
    storage::LogStoreOptions options;
    options.segment_bytes = std::uint64_t{64} << 10U;
    return options;
  }

 private:
  storage::FileSystem* const fs_;
};

absl::Status StageImport(sim::SimFileSystem* fs, bool has_state) {
  FilesOnlyDisk disk(fs);
  const auto staging = ImportStaging::Begin(&disk, kMovedDir);
  if (!staging.ok()) return staging.status();
  ImportedMember member;
  member.identity = {9, {1}};
  member.has_state = has_state;
  member.state.add_members()->set_id(1);
  member.state.mutable_origin()->set_last_index(7);
  member.state.mutable_origin()->set_term(2);
  return (*staging)->Complete(member);
}

// As steled starts.
absl::Status StartStele(sim::SimFileSystem* fs, bool has_state = true) {
  if (HasNestedImport(fs, kMovedDir)) {
    const absl::StatusOr<std::string> obstacle = MoveNestedImport(fs, kMovedDir, "", [] {});
    if (!obstacle.ok()) return obstacle.status();
    if (!obstacle->empty()) return absl::UnavailableError(*obstacle);
  } else if (!DataDir::HoldsOwnData(fs, kMovedDir) && !DataDir::IsSwitching(fs, kMovedDir)) {
    if (absl::Status staged = StageImport(fs, has_state); !staged.ok()) return staged;
  }
  return DataDir::Open(fs, kMovedDir).status();
}

sim::SimFileSystem DiskOfEtcd() {
  sim::SimFileSystem fs(1);
  fs.MakeRenamesAtomic();
  EXPECT_TRUE(sim::LeaveEtcdFiles(&fs, kMovedDir).ok());
  return fs;
}

void ExpectEtcdFilesIn(sim::SimFileSystem* fs, const std::string& dir) {
  EXPECT_EQ(fs->ReadAll(InMoved(dir + "/snap/db")).value_or(""), "etcd's database");
  EXPECT_EQ(fs->ReadAll(InMoved(dir + kEtcdWalFile)).value_or(""), "etcd's WAL");
}

stelepb::BootRecord ExpectImported(sim::SimFileSystem* fs) {
  EXPECT_TRUE(ReadImportRecord(fs, InMoved("/member")).ok());
  EXPECT_TRUE(storage::LogStore::Open(fs, InMoved("/member/wal"), {}).ok());
  EXPECT_TRUE(fs->Exists(InMoved("/member/store/CURRENT")));
  EXPECT_FALSE(sim::StartEtcd(fs, kMovedDir).ok());
  return ReadBootRecord(fs, InMoved("/member"))
      .value_or(std::nullopt)
      .value_or(stelepb::BootRecord());
}

// `check` gets the disk after each fault and each kind of power cut.
void SweepFaults(const sim::SimFileSystem& before,
                 const std::function<absl::Status(sim::SimFileSystem*)>& action,
                 const std::function<void(sim::SimFileSystem*, bool is_reported)>& check) {
  sim::SimFileSystem whole(before);
  const absl::Status without_fault = action(&whole);
  ASSERT_TRUE(without_fault.ok()) << without_fault;
  for (std::uint64_t n = before.operation_count() + 1;
       n <= whole.operation_count() && !::testing::Test::HasFailure(); ++n) {
    for (const auto fault : {sim::DiskFault::kCrashAfter, sim::DiskFault::kNoSpace}) {
      sim::SimFileSystem fs(before);
      fs.SetFaultHook([&](const sim::FileOperation& operation) {
        return operation.number == n ? fault : sim::DiskFault::kNone;
      });
      const bool is_reported = action(&fs).ok();
      fs.SetFaultHook(nullptr);
      std::uint64_t seed = n * 8;
      for (const auto cut : {sim::PowerCut::kLoseAll, sim::PowerCut::kKeepAll,
                             sim::PowerCut::kLoseSome, sim::PowerCut::kLoseSome}) {
        SCOPED_TRACE(testing::Message() << "operation " << n << ", seed " << ++seed);
        sim::SimFileSystem after(fs);
        after.Reseed(seed);
        after.CutPower(cut);
        check(&after, is_reported);
      }
    }
  }
}

// etcd serves only if the import counts for nothing, and then from its own files.
void TryEtcdOnACopy(const sim::SimFileSystem& fs) {
  sim::SimFileSystem copy(fs);
  const bool is_decided =
      DataDir::IsSwitching(&copy, kMovedDir) || DataDir::HoldsOwnData(&copy, kMovedDir);
  if (sim::StartEtcd(&copy, kMovedDir).ok()) {
    EXPECT_FALSE(is_decided);
    ExpectEtcdFilesIn(&copy, "/member");
  }
  const absl::Status started = StartStele(&copy);
  ASSERT_TRUE(started.ok()) << started;
  EXPECT_EQ(ExpectImported(&copy).member_id(), 1U);
  ExpectEtcdFilesIn(&copy, "/member/etcd");
}

TEST(ImportSwitchTest, ACrashLeavesACompleteImportOrNone) {
  const auto start_empty = [](sim::SimFileSystem* fs) { return StartStele(fs, false); };
  SweepFaults(DiskOfEtcd(), start_empty, [&](sim::SimFileSystem* fs, bool is_reported) {
    TryEtcdOnACopy(*fs);
    if (!is_reported) {
      ASSERT_TRUE(start_empty(fs).ok());
    }
    EXPECT_EQ(ExpectImported(fs).vote_floor().last_index(), 7U);
    ExpectEtcdFilesIn(fs, "/member/etcd");
  });
}

TEST(ImportSwitchTest, AnInterruptedUndoIsFinishedByTheNext) {
  sim::SimFileSystem before = DiskOfEtcd();
  ASSERT_TRUE(StartStele(&before).ok());
  const auto undo = [](sim::SimFileSystem* fs) {
    return UndoImport(fs, kMovedDir, false).status();
  };
  SweepFaults(before, undo, [&](sim::SimFileSystem* fs, bool is_reported) {
    if (sim::SimFileSystem copy(*fs); StartStele(&copy).ok()) {
      EXPECT_EQ(ExpectImported(&copy).member_id(), 1U);
    }
    if (sim::SimFileSystem copy(*fs); sim::StartEtcd(&copy, kMovedDir).ok()) {
      ExpectEtcdFilesIn(&copy, "/member");
    }
    if (!is_reported) {
      ASSERT_TRUE(undo(fs).ok());
    }
    EXPECT_FALSE(DataDir::HoldsOwnData(fs, kMovedDir));
    EXPECT_TRUE(sim::StartEtcd(fs, kMovedDir).ok());
    ExpectEtcdFilesIn(fs, "/member");
  });
}

// The layout of release 0.2.0. etcd's database is left out, because it would need a fingerprint.
sim::SimFileSystem DiskWithNestedImport() {
  sim::SimFileSystem fs = DiskOfEtcd();
  absl::Status status = StageImport(&fs, true);
  status.Update(MakeDirs(&fs, InMoved("/stele/former")));
  status.Update(storage::ReplaceFile(&fs, InMoved("/stele/former"), "mark", "former"));
  status.Update(MoveDurably(&fs, InMoved("/member/imported"), InMoved("/stele/member")));
  status.Update(
      MoveDurably(&fs, InMoved("/stele/member/etcd-import"), InMoved("/stele/etcd-import")));
  status.Update(fs.RemoveTree(InMoved("/member/.touch")));
  status.Update(MoveDurably(&fs, InMoved("/member/snap"), "/elsewhere"));
  EXPECT_TRUE(status.ok()) << status;
  return fs;
}

TEST(ImportSwitchTest, ACrashWhileANestedImportMovesLosesNothing) {
  const auto start = [](sim::SimFileSystem* fs) { return StartStele(fs); };
  SweepFaults(DiskWithNestedImport(), start, [&](sim::SimFileSystem* fs, bool /*is_reported*/) {
    const absl::Status started = start(fs);
    ASSERT_TRUE(started.ok()) << started;
    EXPECT_EQ(ExpectImported(fs).member_id(), 1U);
    EXPECT_EQ(fs->ReadAll(InMoved("/former/mark")).value_or(""), "former");
    EXPECT_EQ(fs->ReadAll(InMoved(std::string("/member/etcd") + kEtcdWalFile)).value_or(""),
              "etcd's WAL");
    EXPECT_FALSE(fs->Exists(InMoved("/stele")) || fs->Exists(InMoved("/stele.moved")));
  });
}

TEST(ImportSwitchTest, ANestedImportThatRanSinceItsCopyIsKept) {
  sim::SimFileSystem fs = DiskWithNestedImport();
  ASSERT_TRUE(MakeDirs(&fs, InMoved("/member/imported")).ok());
  ASSERT_TRUE(storage::ReplaceFile(&fs, InMoved("/member/imported"), "boot", "older").ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(StartStele(&fs)));
  EXPECT_TRUE(fs.Exists(InMoved("/stele/member/boot")));
}

}  // namespace
}  // namespace stele::server
