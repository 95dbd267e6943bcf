// A snapshot arrives, the log restarts behind it, the store is switched: at every disk operation of
// that the machine crashes, and the next start finds either the old store or the new one, whole.
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "proto/peer.pb.h"
#include "src/server/peer/snapshot_files.h"
#include "src/storage/member/current_store.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/wal/crc32c.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::server {
namespace {

using sim::DiskFault;
using sim::FileOperation;
using sim::PowerCut;
using sim::SimFileSystem;

constexpr char kLogDir[] = "/wal";
constexpr char kStoreDir[] = "/store";
constexpr std::uint64_t kOwnEntries = 5;
constexpr std::uint64_t kSnapshotIndex = 50;
constexpr std::uint64_t kTerm = 3;

raft::SnapshotMeta MetaAt(std::uint64_t index, std::uint64_t term) {
  raft::SnapshotMeta meta;
  meta.last = {raft::Index{index}, raft::Term{term}};
  meta.conf_state.voters = {raft::NodeId{1}, raft::NodeId{2}};
  return meta;
}

// The files of a store in this test: the first one says how far it has applied, the others are
// there to be missed.
std::vector<std::pair<std::string, std::string>> FilesOf(std::uint64_t applied) {
  return {{"applied", absl::StrCat(applied)},
          {"empty", ""},
          {"large", std::string(10'000, static_cast<char>('a' + applied % 26))}};
}

// Opens a store of such files, or an empty one if there is nothing.
absl::StatusOr<std::unique_ptr<storage::Engine>> OpenToy(storage::FileSystem* fs,
                                                         const std::string& dir) {
  auto engine = std::make_unique<storage::MemEngine>();
  const auto files = fs->List(dir);
  if (!files.ok()) return files.status();
  if (files->empty()) return engine;
  auto text = fs->ReadAll(dir + "/applied");
  storage::StoredState state;
  if (!text.ok() || !absl::SimpleAtoi(*text, &state.applied.index.value)) {
    return absl::DataLossError(dir + ": no applied index");
  }
  for (const auto& [name, content] : FilesOf(state.applied.index.value)) {
    if (fs->ReadAll(absl::StrCat(dir, "/", name)).value_or("missing") != content) {
      return absl::DataLossError(absl::StrCat(dir, ": ", name, " is not as it was sent"));
    }
  }
  state.applied.term = raft::Term{kTerm};
  auto batch = engine->NewBatch();
  batch->Put(storage::Family::kMeta, storage::kStateKey, storage::EncodeStoredState(state));
  if (absl::Status written = engine->Write(batch.get()); !written.ok()) return written;
  return engine;
}

std::vector<std::string> NamesIn(SimFileSystem* fs) { return fs->List(kStoreDir).value(); }

// A member reduced to its log and its store, from start to crash.
class Member {
 public:
  explicit Member(SimFileSystem* fs) : fs_(fs) {}

  absl::Status Start() {
    storage::LogStoreOptions options;
    options.segment_bytes = 16 << 10;
    options.zero_ahead_bytes = 1 << 10;
    auto log = fs_->Exists(kLogDir)
                   ? storage::LogStore::Open(fs_, kLogDir, options)
                   : storage::LogStore::Create(fs_, kLogDir, {7, 2}, MetaAt(0, 0), options);
    if (!log.ok()) return log.status();
    log_ = *std::move(log);
    auto store =
        CurrentStore::Open(fs_, kStoreDir, SnapshotStoreName(log_->LatestSnapshot().last.index),
                           [this](const std::string& dir) { return OpenToy(fs_, dir); });
    if (!store.ok()) return store.status();
    store_ = *std::move(store);
    return FinishInstall(*log_, store_.get());
  }

  absl::Status AppendOwnEntries() {
    std::vector<raft::Entry> entries;
    for (std::uint64_t i = 1; i <= kOwnEntries; ++i) {
      entries.push_back({.id = {raft::Index{i}, raft::Term{1}}, .data = raft::Payload("own")});
    }
    absl::Status status = log_->Append(raft::HardState{raft::Term{1}, {}, {}}, entries);
    return status.ok() ? log_->Sync() : status;
  }

  absl::Status Receive(std::uint64_t index, std::size_t chunks_max = SIZE_MAX) {
    SnapshotFiles files(fs_, kStoreDir);
    stelepb::SnapshotHeader header;
    header.mutable_meta()->set_index(index);
    for (const auto& [name, content] : FilesOf(index)) {
      header.add_files()->set_name(name);
      header.mutable_files()->rbegin()->set_size(content.size());
    }
    absl::Status status = files.Begin(header);
    std::size_t sent = 0;
    for (int i = 0; i < header.files_size() && status.ok(); ++i) {
      const std::string content = FilesOf(index)[static_cast<std::size_t>(i)].second;
      for (std::size_t at = 0; at < content.size() && status.ok() && sent < chunks_max; ++sent) {
        stelepb::SnapshotChunk chunk;
        chunk.set_file_number(static_cast<std::uint32_t>(i));
        chunk.set_offset(at);
        chunk.set_data(content.substr(at, 3000));
        chunk.set_crc32c(storage::wal::Crc32c(chunk.data()));
        at += chunk.data().size();
        status = files.Add(chunk);
      }
    }
    EXPECT_EQ(files.complete(), status.ok() && chunks_max == SIZE_MAX);
    return status;
  }

  // What the raft loop and the apply loop do with the message.
  absl::Status Install(std::uint64_t index) {
    absl::Status status = log_->InstallSnapshot(MetaAt(index, kTerm));
    if (status.ok()) {
      status = log_->Append(raft::HardState{raft::Term{kTerm}, {}, raft::Index{index}}, {});
    }
    if (status.ok()) status = log_->Sync();
    return status.ok() ? store_->SwitchTo(SnapshotStoreName(raft::Index{index})) : status;
  }

  absl::Status Live() {
    absl::Status status = Start();
    if (status.ok()) status = AppendOwnEntries();
    if (status.ok()) status = Receive(kSnapshotIndex);
    if (status.ok()) status = Install(kSnapshotIndex);
    return status;
  }

  std::uint64_t applied() { return store_->state_machine().applied_index().value; }
  storage::LogStore& log() { return *log_; }
  CurrentStore& store() { return *store_; }

 private:
  SimFileSystem* const fs_;
  std::unique_ptr<storage::LogStore> log_;
  std::unique_ptr<CurrentStore> store_;
};

// Starts from what a crash left, checks that it is one of the two, and installs again.
void CheckStart(SimFileSystem* fs, bool installed) {
  Member member(fs);
  const absl::Status started = member.Start();
  ASSERT_TRUE(started.ok()) << started;
  EXPECT_TRUE(member.applied() == 0 || member.applied() == kSnapshotIndex) << member.applied();
  if (installed) {
    EXPECT_EQ(member.applied(), kSnapshotIndex) << "what was complete must stay";
  }
  EXPECT_LE(member.log().first_index().Previous().value, member.applied()) << "a gap";
  EXPECT_LE(member.applied(), member.log().last_index().value);
  for (const std::string& name : NamesIn(fs)) {
    EXPECT_FALSE(absl::StartsWith(name, "incoming-")) << "garbage: " << name;
  }
  const absl::Status received = member.Receive(kSnapshotIndex + 20);
  ASSERT_TRUE(received.ok()) << received;
  const absl::Status again = member.Install(kSnapshotIndex + 20);
  ASSERT_TRUE(again.ok()) << again;
  EXPECT_EQ(member.applied(), kSnapshotIndex + 20);
}

TEST(SnapshotInstallTest, IsAtomicAtEveryCrashAndError) {
  SimFileSystem whole(1);
  const absl::Status live = Member(&whole).Live();
  ASSERT_TRUE(live.ok()) << live;
  const std::uint64_t operations = whole.operation_count();
  int cases = 0;
  for (std::uint64_t n = 1; n <= operations && !::testing::Test::HasFailure(); ++n) {
    for (const DiskFault fault : {DiskFault::kCrashBefore, DiskFault::kCrashAfter,
                                  DiskFault::kIoError, DiskFault::kNoSpace}) {
      SimFileSystem fs(n);
      fs.SetFaultHook([&](const FileOperation& operation) {
        return operation.number == n ? fault : DiskFault::kNone;
      });
      const bool installed = Member(&fs).Live().ok();
      fs.SetFaultHook(nullptr);
      std::uint64_t seed = n * 64;
      for (const PowerCut cut : {PowerCut::kLoseAll, PowerCut::kKeepAll, PowerCut::kLoseSome,
                                 PowerCut::kTearSectors, PowerCut::kTearWords}) {
        SCOPED_TRACE(testing::Message()
                     << "operation " << n << ", fault " << static_cast<int>(fault) << ", cut "
                     << static_cast<int>(cut));
        SimFileSystem after(fs);
        after.Reseed(++seed);
        after.CutPower(cut);
        CheckStart(&after, installed);
        ++cases;
      }
    }
  }
  std::printf("snapshot install: %llu operations, %d cases\n",
              static_cast<unsigned long long>(operations), cases);
}

TEST(SnapshotInstallTest, ATransferThatBreaksOffLeavesNothing) {
  SimFileSystem fs(1);
  Member member(&fs);
  ASSERT_TRUE(member.Start().ok());
  const std::vector<std::string> before = NamesIn(&fs);
  for (const std::size_t chunks : {0U, 1U, 2U, 4U}) {
    EXPECT_TRUE(member.Receive(kSnapshotIndex, chunks).ok());
    EXPECT_EQ(NamesIn(&fs), before);
  }
}

// Has received "1.sst" and "2.sst", and a part of "rest".
class NewerSnapshotTest : public ::testing::Test {
 protected:
  NewerSnapshotTest() {
    EXPECT_TRUE(fs_.CreateDir(kStoreDir).ok());
    EXPECT_TRUE(fs_.SyncDir("/").ok());
    EXPECT_TRUE(Begin(10, {"1.sst", "2.sst", "rest"}, {}).ok());
    Add(0, "one");
    Add(1, "two");
    Add(2, "o");
  }

  absl::Status Begin(std::uint64_t index, const std::vector<std::string>& sent,
                     const std::vector<std::string>& kept) {
    stelepb::SnapshotHeader header;
    header.mutable_meta()->set_index(index);
    for (const std::string& name : kept) header.add_kept_files(name);
    for (const std::string& name : sent) {
      header.add_files()->set_name(name);
      header.mutable_files()->rbegin()->set_size(3);
    }
    return files_.Begin(header);
  }
  void Add(std::uint32_t number, const std::string& data) {
    stelepb::SnapshotChunk chunk;
    chunk.set_file_number(number);
    chunk.set_data(data);
    chunk.set_crc32c(storage::wal::Crc32c(data));
    EXPECT_EQ(files_.Add(chunk), absl::OkStatus());
  }

  SimFileSystem fs_{1};
  SnapshotFiles files_{&fs_, kStoreDir};
};

TEST_F(NewerSnapshotTest, HasExactlyTheKeptAndTheNewFilesAfterAPowerCut) {
  ASSERT_TRUE(Begin(20, {"3.sst", "rest"}, {"2.sst"}).ok());
  Add(0, "new");
  ASSERT_TRUE(Begin(30, {"last"}, {"2.sst", "3.sst"}).ok());
  Add(0, "end");
  ASSERT_TRUE(files_.complete());
  fs_.CutPower(PowerCut::kLoseAll);
  EXPECT_EQ(NamesIn(&fs_), std::vector<std::string>{"store-30"});
  const std::vector<std::string> names = fs_.List("/store/store-30").value();
  std::string found;
  for (const std::string& name : names) {
    absl::StrAppend(&found, name, "=", fs_.ReadAll("/store/store-30/" + name).value(), " ");
  }
  EXPECT_EQ(found, "2.sst=two 3.sst=new last=end ");
}

TEST_F(NewerSnapshotTest, CannotKeepAnIncompleteFile) {
  EXPECT_TRUE(absl::IsInvalidArgument(Begin(20, {"last"}, {"rest"})));
}

TEST_F(NewerSnapshotTest, CannotBothKeepAndSendAFile) {
  EXPECT_TRUE(absl::IsInvalidArgument(Begin(20, {"1.sst"}, {"1.sst"})));
}

// The leader did not hear that its snapshot arrived and sends it again, while the first one is in
// force or about to be.
TEST(SnapshotInstallTest, ASecondCopyDoesNotTouchTheFirst) {
  SimFileSystem fs(1);
  Member member(&fs);
  ASSERT_TRUE(member.Live().ok());
  const std::string file =
      absl::StrCat(kStoreDir, "/", SnapshotStoreName(raft::Index{kSnapshotIndex}), "/mine");
  ASSERT_TRUE(fs.OpenForWrite(file).ok());  // as RocksDB adds files to the store in force
  ASSERT_TRUE(member.Receive(kSnapshotIndex).ok());
  EXPECT_TRUE(fs.Exists(file)) << "files of the store in force were taken away";
  for (const std::string& name : NamesIn(&fs)) {
    EXPECT_FALSE(absl::StartsWith(name, "incoming-")) << "garbage: " << name;
  }
}

// Damage, not a crash: the store that the log relies on is gone. The old one must not be taken for
// it.
TEST(SnapshotInstallTest, AMissingStoreIsRefusedAndTheOldOneStays) {
  SimFileSystem fs(1);
  {
    Member member(&fs);
    ASSERT_TRUE(member.Start().ok());
    ASSERT_TRUE(member.AppendOwnEntries().ok());
    ASSERT_TRUE(member.log().InstallSnapshot(MetaAt(kSnapshotIndex, kTerm)).ok());
    ASSERT_TRUE(member.log().Sync().ok());
  }
  const std::vector<std::string> before = NamesIn(&fs);
  EXPECT_EQ(Member(&fs).Start().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(NamesIn(&fs), before);
}

// The crash came between the log and the store, and then the disk is full for a while: nobody may
// take that for damage and have a member replaced that has everything.
TEST(SnapshotInstallTest, WhatPassesWhileItIsFinishedIsNoDamage) {
  SimFileSystem fs(1);
  {
    Member member(&fs);
    ASSERT_TRUE(member.Start().ok());
    ASSERT_TRUE(member.AppendOwnEntries().ok());
    ASSERT_TRUE(member.Receive(kSnapshotIndex).ok());
    ASSERT_TRUE(member.log().InstallSnapshot(MetaAt(kSnapshotIndex, kTerm)).ok());
    ASSERT_TRUE(member.log().Sync().ok());
  }
  const std::uint64_t before = fs.operation_count();
  int refused = 0;
  for (bool reached = true; reached;) {
    reached = false;
    SimFileSystem full(fs);
    const std::uint64_t first_failed = before + static_cast<std::uint64_t>(refused) + 1;
    full.SetFaultHook([&](const FileOperation& operation) {
      const bool needs_space = operation.kind == FileOperation::Kind::kWrite ||
                               operation.kind == FileOperation::Kind::kCreateDir;
      if (!needs_space || operation.number < first_failed) return DiskFault::kNone;
      reached = true;
      return DiskFault::kNoSpace;
    });
    const absl::Status status = Member(&full).Start();
    EXPECT_FALSE(absl::IsDataLoss(status)) << status;
    full.SetFaultHook(nullptr);
    Member member(&full);
    ASSERT_TRUE(member.Start().ok());
    EXPECT_EQ(member.applied(), kSnapshotIndex);
    refused += reached ? 1 : 0;
  }
  EXPECT_GE(refused, 3);
}

// What CURRENT does not name is removed, so that what it names must be a store.
TEST(SnapshotInstallTest, ADamagedPointerTouchesNoStore) {
  for (const std::string_view pointer : {".", "..", "CURRENT", "", "store-0/..", "store-8"}) {
    SimFileSystem fs(1);
    ASSERT_TRUE(Member(&fs).Start().ok());
    const std::string path = absl::StrCat(kStoreDir, "/CURRENT");
    fs.Shorten(path, 0);
    fs.Overwrite(path, 0, pointer);
    EXPECT_EQ(Member(&fs).Start().code(), absl::StatusCode::kDataLoss) << pointer;
    EXPECT_EQ(NamesIn(&fs), (std::vector<std::string>{"CURRENT", "store-0"})) << pointer;
  }
}

// The engine's threads go on with the files as long as it is open.
TEST(SnapshotInstallTest, TheFormerStoreStaysAsLongAsItIsRead) {
  SimFileSystem fs(1);
  Member member(&fs);
  ASSERT_TRUE(member.Start().ok());
  std::shared_ptr<const storage::ReadView> view = member.store().View();
  ASSERT_TRUE(member.AppendOwnEntries().ok());
  ASSERT_TRUE(member.Receive(kSnapshotIndex).ok());
  ASSERT_TRUE(member.Install(kSnapshotIndex).ok());
  member.store().RemoveObsolete();
  EXPECT_TRUE(fs.Exists(absl::StrCat(kStoreDir, "/store-0")));
  view.reset();
  EXPECT_FALSE(fs.Exists(absl::StrCat(kStoreDir, "/store-0")));
}

// A snapshot whose sender was deposed meanwhile is refused by the core, and stays behind.
TEST(SnapshotInstallTest, AnInstallRemovesWhatWasRefusedBefore) {
  SimFileSystem fs(1);
  Member member(&fs);
  ASSERT_TRUE(member.Start().ok());
  ASSERT_TRUE(member.AppendOwnEntries().ok());
  ASSERT_TRUE(member.Receive(kSnapshotIndex - 10).ok());
  ASSERT_TRUE(member.Receive(kSnapshotIndex).ok());
  ASSERT_TRUE(member.Install(kSnapshotIndex).ok());
  EXPECT_EQ(NamesIn(&fs),
            (std::vector<std::string>{"CURRENT", SnapshotStoreName(raft::Index{kSnapshotIndex})}));
}

TEST(SnapshotInstallTest, StoresThatNobodyNeedsAreRemoved) {
  SimFileSystem fs(1);
  Member member(&fs);
  ASSERT_TRUE(member.Live().ok());
  ASSERT_TRUE(member.Receive(kSnapshotIndex - 20).ok());  // overtaken
  ASSERT_TRUE(member.Receive(kSnapshotIndex + 20).ok());  // about to be installed
  member.store().RemoveObsolete();
  EXPECT_EQ(NamesIn(&fs),
            (std::vector<std::string>{"CURRENT", SnapshotStoreName(raft::Index{kSnapshotIndex}),
                                      SnapshotStoreName(raft::Index{kSnapshotIndex + 20})}));
}

}  // namespace
}  // namespace stele::server
