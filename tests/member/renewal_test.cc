// A data directory gets new content (data_dir.h): at every disk operation of that the machine
// crashes, and the next start finds the former content or the new one, whole.
#include <set>
#include <span>
#include <string>

#include "gtest/gtest.h"
#include "src/storage/member/data_dir.h"
#include "tests/sim/sim_file_system.h"

namespace stele::server {
namespace {

using sim::DiskFault;
using sim::FileOperation;
using sim::PowerCut;
using sim::SimFileSystem;

constexpr char kDir[] = "/stele-renewal-test";  // not on the real disk

absl::Status WriteMark(SimFileSystem* fs, const std::string& dir, const std::string& text) {
  absl::Status status = fs->CreateDir(dir);
  if (!status.ok()) return status;
  auto file = fs->OpenForWrite(dir + "/mark");
  if (!file.ok()) return file.status();
  status = (*file)->WriteAt(0, std::as_bytes(std::span(text)));
  if (status.ok()) status = (*file)->Sync();
  return status.ok() ? fs->SyncDir(dir) : status;
}

// As --force-new-cluster does; without former content, as a restore does.
absl::Status Renew(SimFileSystem* fs, bool restores) {
  auto data_dir = restores ? DataDir::OpenEmpty(fs, kDir) : DataDir::Open(fs, kDir);
  if (!data_dir.ok()) return data_dir.status();
  absl::Status status = WriteMark(fs, (*data_dir)->restoring(), "new");
  if (status.ok()) status = (*data_dir)->PutRestoredInPlace();
  return status.ok() ? fs->SyncDir("/") : status;  // the directory's own name
}

SimFileSystem DiskBefore(bool restores) {
  SimFileSystem fs(1);
  if (restores) return fs;
  auto data_dir = DataDir::Open(&fs, kDir);
  EXPECT_TRUE(data_dir.ok()) << data_dir.status();
  EXPECT_TRUE(WriteMark(&fs, (*data_dir)->member(), "old").ok());
  EXPECT_TRUE(WriteMark(&fs, std::string(kDir) + "/former", "older").ok());
  EXPECT_TRUE(fs.SyncDir(kDir).ok() && fs.SyncDir("/").ok());
  data_dir->reset();
  return fs;
}

// Starts from what is left. A restore that was not finished must not be taken for a new directory.
void CheckStart(SimFileSystem* fs, bool restores, bool renewed) {
  const auto data_dir = DataDir::Open(fs, kDir);
  if (!data_dir.ok()) {
    EXPECT_TRUE(restores && !renewed) << data_dir.status();
    EXPECT_TRUE(Renew(fs, restores).ok());
    return;
  }
  const std::string mark = fs->ReadAll((*data_dir)->member() + "/mark").value_or("none");
  EXPECT_TRUE(mark == "new" || (!renewed && mark == (restores ? "none" : "old"))) << mark;
  EXPECT_FALSE(fs->Exists((*data_dir)->restoring()));
  if (restores) return;
  std::set<std::string> kept{mark};
  for (const std::string& dir : (*data_dir)->SetAsideDirs()) {
    kept.insert(fs->ReadAll(dir + "/mark").value_or("none"));
  }
  EXPECT_TRUE(kept.contains("old") && kept.contains("older")) << "a renewal removes no data";
}

void Sweep(bool restores) {
  SimFileSystem whole = DiskBefore(restores);
  const std::uint64_t before = whole.operation_count();
  const absl::Status live = Renew(&whole, restores);
  ASSERT_TRUE(live.ok()) << live;
  const std::uint64_t operations = whole.operation_count();
  for (std::uint64_t n = before + 1; n <= operations && !::testing::Test::HasFailure(); ++n) {
    for (const DiskFault fault : {DiskFault::kCrashBefore, DiskFault::kCrashAfter,
                                  DiskFault::kIoError, DiskFault::kNoSpace}) {
      SimFileSystem fs = DiskBefore(restores);
      fs.SetFaultHook([&](const FileOperation& operation) {
        return operation.number == n ? fault : DiskFault::kNone;
      });
      const bool renewed = Renew(&fs, restores).ok();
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
        CheckStart(&after, restores, renewed);
      }
    }
  }
}

TEST(RenewalTest, OfAUsedDirectoryIsAtomic) { Sweep(/*restores=*/false); }

TEST(RenewalTest, OfANewDirectoryIsAtomic) { Sweep(/*restores=*/true); }

}  // namespace
}  // namespace stele::server
