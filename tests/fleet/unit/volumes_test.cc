// The formats of volumes and backups, the choice of backups, and the copying of trees.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/mman.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <random>

#include "absl/time/clock.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/seeding.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/transfer/backup_catalog.h"
#include "src/fleet/transfer/tree_receiver.h"
#include "src/fleet/transfer/tree_sender.h"
#include "tests/paths.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

std::string GoldenOfFormat3(const std::string& name) {
  std::ifstream file(SourcePath("/tests/fleet/unit/golden/format3.txt"));
  for (std::string key, value; std::getline(file >> key >> std::ws, value);) {
    if (key == name) return value;
  }
  return "";
}

TEST(FleetVolumes, Format3OpensWhole) {
  const auto golden = GoldenOfFormat3;
  const Volume volume = DecodeVolume("h1", "stele.db.data", golden("volume")).value();
  const StringMap written = {{"job", Encode(DecodeJob("db", golden("job")).value())},
                             {"host", Encode(DecodeHost("h1", golden("host")).value())},
                             {"volume", Encode(volume)},
                             {"label", Encode(LabelFrom(volume))},
                             {"mark", Encode(DecodeMark(golden("mark")).value())},
                             {"saved-mark", Encode(DecodeSavedMark(golden("saved-mark")).value())},
                             {"transfer", Encode(DecodeTransfer(golden("transfer")).value())}};
  for (const auto& [name, text] : written) EXPECT_EQ(text, JsonText(*ParseRecord(golden(name))));
  EXPECT_EQ(volume.backup, (BackupPolicy{"@daily", absl::Hours(336), true}));

  const Snapshots snapshots = DecodeSnapshots(golden("snapshots")).value();
  ASSERT_EQ(snapshots.size(), 2);
  EXPECT_EQ(snapshots[0].kind, Snapshot::Kind::kFiles);
  EXPECT_EQ(snapshots[0].number, 4);
  EXPECT_EQ(absl::ToUnixSeconds(snapshots[0].time), 1'798'113'600);
  EXPECT_EQ(snapshots[0].label, (Volume{.host = "h1",
                                        .name = "stele.db.data",
                                        .project = "shop",
                                        .source = "data",
                                        .origin = "0a1b"}));
  EXPECT_EQ(snapshots[1].kind, Snapshot::Kind::kDraft);  // its second part is missing
}

Snapshots SnapshotsWithOrigins(const Strings& origins) {
  Snapshots all;
  for (const std::string& origin : origins) {
    all.push_back({Snapshot::Kind::kFiles,
                   std::ssize(all) + 1,
                   1,
                   {.host = "", .name = "v", .origin = origin}});
  }
  return all;
}

TEST(FleetVolumes, ARestoreDoesNotGuessBetweenHistories) {
  const std::map<Strings, int64_t> cases = {
      {{"a", "a"}, 2},
      {{"a", "a.1", "a.1"}, 3},       // restored after a loss
      {{"a", "b"}, 0},                // started empty after a loss
      {{"a", "a.1", "a", "a.1"}, 0},  // a drill beside production
  };
  for (const auto& [origins, number] : cases) {
    EXPECT_EQ(LatestSnapshot(SnapshotsWithOrigins(origins)).value_or(Snapshot()).number, number);
  }
}

TEST(FleetVolumes, RetentionSparesOtherHistoriesAndSurvivesAWrongClock) {
  const auto expired = [](const Strings& origins, absl::Time keep_from) {
    const Snapshots all = SnapshotsWithOrigins(origins);
    std::string numbers;
    for (const Snapshot& each : ExpiredSnapshots(all, all.back().label, keep_from)) {
      numbers += std::to_string(each.number);
    }
    return numbers;
  };
  EXPECT_EQ(expired(Strings(9, "a"), absl::InfinitePast()), "");
  EXPECT_EQ(expired(Strings(9, "a"), absl::InfiniteFuture()), "12");
  EXPECT_EQ(expired({"a", "a", "b", "b", "b"}, absl::InfiniteFuture()), "3");
}

TEST(FleetVolumes, RetentionCountsADumpAndItsFilesAsOneBackup) {
  Snapshots all;
  for (const Snapshot& files : SnapshotsWithOrigins(Strings(3, "a"))) {
    all.emplace_back(files).kind = Snapshot::Kind::kDump;
    all.push_back(files);
  }
  EXPECT_EQ(ExpiredSnapshots(all, all[0].label, absl::InfiniteFuture()).size(), 2);
  all.resize(4);
  EXPECT_EQ(ExpiredSnapshots(all, all[0].label, absl::InfiniteFuture()).size(), 0);
}

class FleetTrees : public testing::Test {
 protected:
  static fs::path NewDirectory() {
    std::string pattern = testing::TempDir() + "stele-trees-XXXXXX";
    return mkdtemp(pattern.data());
  }
  void SetUp() override { fs::create_directory(source_); }
  void TearDown() override { fs::remove_all(top_); }

  static StringMap Listing(const fs::path& top) {
    StringMap all;
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(top)) {
      all[entry.path().lexically_relative(top)] =
          entry.is_symlink()     ? fs::read_symlink(entry).string()
          : entry.is_directory() ? "/"
                                 : std::to_string(entry.hard_link_count()) + ContentOf(entry);
    }
    return all;
  }

  void ChangeAtRandom(std::mt19937& random) const {
    const auto any = [&] {
      return source_ / Strings{"a", "b", "c", "a/x", "a/y", "b/x"}[random() % 6];
    };
    const fs::path path = any();
    std::error_code ignored;
    const auto kind = random() % 9;
    if (kind == 0) fs::remove_all(path, ignored);
    if (kind == 1) fs::create_directory(path, ignored);
    if (kind == 2) fs::rename(path, any(), ignored);
    if (kind == 3) fs::create_hard_link(path, any(), ignored);
    if (kind == 4) fs::create_symlink("no/where", path, ignored);
    if (kind == 5 || kind == 6) fs::resize_file(path, random() % 5 * 100'000, ignored);
    if (kind > 6) std::ofstream(path, std::ios::app) << random();
  }

  const fs::path top_ = NewDirectory();
  const fs::path source_ = top_ / "source";
  std::function<void()> meanwhile_ = [] {};
  size_t sent_bytes_ = 0;
  TreeReceiver receiver_{top_};
  TreeSender sender_{{{"copy", source_}},
                     [this](const TreeMessage& message) {
                       sent_bytes_ += message.name.size();
                       meanwhile_();
                       return receiver_.Take(DecodeTreeMessage(Encode(message)).value());
                     },
                     [](int64_t) { return absl::OkStatus(); }};
};

TEST_F(FleetTrees, TheLastPassGivesAnExactCopyWhateverHappenedBefore) {
  std::mt19937 random(1);
  for (int round = 0; round < 300; ++round) {
    meanwhile_ = [&] { ChangeAtRandom(random); };
    ASSERT_EQ(sender_.SendPass(false), absl::OkStatus()) << round;
    meanwhile_ = [] {};
    ASSERT_EQ(sender_.SendPass(true), absl::OkStatus()) << round;
    ASSERT_TRUE(Listing(source_) == Listing(top_ / "copy")) << round;
  }
}

// Only the first name of a file keeps its hashes, and each pass makes the other names anew.
TEST_F(FleetTrees, HardLinksMayBeRearrangedBetweenPasses) {
  // A digit is one of three files, which the names a, b and c have before and after.
  std::map<fs::path, std::string> afterwards;
  const auto arrange = [this](const fs::path& folder, const std::string& files) {
    for (size_t i = 0; i < files.size(); ++i) {
      const fs::path file = top_ / (folder.filename().string() + files[i]);
      const fs::path name = folder / std::string("abc").substr(i, 1);
      if (!fs::exists(file)) std::ofstream(file) << files[i];
      if (ContentOf(name) == files.substr(i, 1)) continue;
      fs::remove(name);
      fs::create_hard_link(file, name);
    }
  };
  for (const std::string& before : Strings{"000", "001", "010", "011", "012"}) {
    for (int i = 0; i < 27; ++i) {
      const std::string after = {"012"[i % 3], "012"[i / 3 % 3], "012"[i / 9]};
      const fs::path folder = source_ / (before + after);
      fs::create_directory(folder);
      arrange(folder, before);
      afterwards[folder] = after;
    }
  }
  absl::SleepFor(absl::Milliseconds(1200));  // until the sender trusts the time stamps
  ASSERT_EQ(sender_.SendPass(false), absl::OkStatus());
  for (const auto& [folder, files] : afterwards) arrange(folder, files);
  ASSERT_EQ(sender_.SendPass(true), absl::OkStatus());
  for (const fs::directory_entry& entry : fs::directory_iterator(top_)) {
    if (entry.is_regular_file()) fs::remove(entry);  // it counts as a link
  }
  EXPECT_EQ(Listing(source_), Listing(top_ / "copy"));
}

TEST_F(FleetTrees, OnlyTheBlockIsSentAgainThatChangedThroughAMapping) {
  std::ofstream(source_ / "rows") << std::string(2 << 20, 'a');
  const Descriptor file(open((source_ / "rows").c_str(), O_RDWR));
  auto* mapped = static_cast<char*>(mmap(nullptr, 1, PROT_WRITE, MAP_SHARED, file.get(), 0));
  *mapped = 'b';
  absl::SleepFor(absl::Milliseconds(1200));  // until the sender trusts the file's time stamp
  ASSERT_EQ(sender_.SendPass(false), absl::OkStatus());
  *mapped = 'c';
  munmap(mapped, 1);
  sent_bytes_ = 0;
  ASSERT_EQ(sender_.SendPass(true), absl::OkStatus());
  EXPECT_EQ(ContentOf(top_ / "copy/rows").substr(0, 2), "ca");
  EXPECT_LT(sent_bytes_, 200'000);
}

TEST_F(FleetTrees, AFileThatIsNoLongerSentIsSetAsideUnlessTheWholePathIsMissing) {
  std::ofstream(source_ / "old") << "1";
  std::ofstream(source_ / "own") << "rows";
  std::ofstream(top_ / "source~sent") << GoldenOfFormat3("sent");
  const FileTree tree = FileTree::Open(top_).value();
  ASSERT_EQ(SeedVolume(tree, "source", {"/data"}), absl::OkStatus());
  EXPECT_TRUE(fs::exists(source_ / "old"));
  ASSERT_EQ(SeedVolume(tree, "source", {"/data", {}, {{"uploads", "", 0777}}}), absl::OkStatus());
  EXPECT_EQ(Listing(source_), (StringMap{{"own", "1rows"}, {"uploads", "/"}}));
  EXPECT_EQ(fs::status(source_ / "uploads").permissions(), fs::perms::all);
  EXPECT_EQ(Listing(top_ / "source~removed").rbegin()->second, "11");
}

}  // namespace

TEST(FleetVolumes, TheFieldsForOutcomesOpenWhole) {
  std::ifstream file(SourcePath("/tests/fleet/unit/golden/outcomes.txt"));
  StringMap golden;
  for (std::string key, value; std::getline(file >> key >> std::ws, value);) golden[key] = value;
  const StringMap written = {
      {"host", Encode(DecodeHost("h1", golden["host"]).value())},
      {"assignment", Encode(DecodeAssignment("h1", "web-1-a", golden["assignment"]).value())},
      {"endpoint", Encode(DecodeEndpoint("web-1-a", golden["endpoint"]).value())},
      {"status", Encode(DecodeStatus(golden["status"]).value())},
      {"volume", Encode(DecodeVolume("h1", "v", golden["volume"]).value())},
      {"transfer", Encode(DecodeTransfer(golden["transfer"]).value())}};
  for (const auto& [name, text] : written) EXPECT_EQ(Json::parse(text), Json::parse(golden[name]));
}

}  // namespace stele::fleet
