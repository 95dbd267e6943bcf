// The copies of pushed images, and the records of images and HTTPS.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>

#include "src/fleet/health/assessment.h"
#include "src/fleet/images/blob_store.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/images/image_holder.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "tests/paths.h"

namespace stele::fleet {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Changes GoldenFleetRecords(const char* path) {
  Changes changes = {true, 1};
  std::ifstream file(SourcePath(path));
  for (std::string key, value; std::getline(file >> key >> std::ws, value);) {
    changes.entries.push_back({key, value, 1, 1, 0});
  }
  return changes;
}

Changes GoldenImagesAndCertificates() {
  return GoldenFleetRecords("/tests/fleet/unit/golden/images_and_https.txt");
}

TEST(ProjectReleases, TheirRecordsOpenWhole) {
  const Changes golden = GoldenFleetRecords("/tests/fleet/unit/golden/releases.txt");
  FleetState state;
  ASSERT_EQ(state.Apply(golden), Strings());
  const StoredProject& project = state.projects.at("shop");
  const Strings written = {Encode(*project.release), Encode(*project.InBaseline("web")),
                           Encode(*state.hosts.at("h1").host),
                           Encode(*state.instances.begin()->second.status)};
  ASSERT_EQ(written.size(), golden.entries.size());
  for (size_t i = 0; i < written.size(); ++i) {
    EXPECT_EQ(Json::parse(written[i]), Json::parse(*golden.entries[i].value));
  }
}

TEST(PushedImages, TheirRecordsAndThoseOfHttpsOpenWhole) {
  const Changes golden = GoldenImagesAndCertificates();
  FleetState state;
  ASSERT_EQ(state.Apply(golden), Strings());
  const Strings written = {Encode(*state.jobs.at("web").job),
                           Encode(*state.hosts.at("h1").host),
                           Encode(state.network_jobs.at("web")),
                           Encode(state.images.at("team/web:latest")),
                           Encode(*state.tls.settings),
                           Encode(state.tls.certificates.at("a.example")),
                           Encode(state.tls.orders.at("a.example")),
                           Encode(*DecodeAcmeAccount(*golden.entries.back().value))};
  ASSERT_EQ(written.size(), golden.entries.size());
  for (size_t i = 0; i < written.size(); ++i) {
    EXPECT_EQ(Json::parse(written[i]), Json::parse(*golden.entries[i].value));
  }
}

TEST(PushedImages, ADrainedHostsCopyDoesNotCountAndAShortageIsReported) {
  Changes changes = GoldenImagesAndCertificates();
  FleetState state;
  state.Apply(changes);
  const std::string id = state.images.at("team/web:latest").id;
  EXPECT_THAT(HostsForCopy(state, id, "amd64"), IsEmpty());
  Host other = *state.hosts.at("h1").host;
  other.images.clear();
  changes.entries.push_back({HostKey("h3"), Encode(other)});
  other.arch = "aarch64";
  changes.entries.push_back({HostKey("h2"), Encode(other)});
  state.Apply(changes);
  EXPECT_THAT(HostsForCopy(state, id, "amd64"), ElementsAre("h3", "h2"));
  const std::string metrics = MetricsText(Assess(changes, absl::FromUnixSeconds(1'900'000'000)));
  EXPECT_THAT(metrics, HasSubstr(R"(stele_fleet_problems{kind="image",name="team/web:latest"} 1)"));
  EXPECT_THAT(metrics, HasSubstr(R"(stele_fleet_problems{kind="certificate",name="a.example"} 1)"));
  state.hosts.at("h3").host->images = {id};
  EXPECT_THAT(HostsForCopy(state, id, "amd64"), IsEmpty());
  state.drains["h1"] = {};
  EXPECT_THAT(HostsForCopy(state, id, "amd64"), ElementsAre("h2"));
}

TEST(PushedImages, OneNameHasSeveralSpellings) {
  for (const char* name : {"shop", "localhost/shop", "docker.io/library/shop:latest"}) {
    EXPECT_EQ(CanonicalImageName(name), "shop:latest");
  }
  EXPECT_EQ(CanonicalImageName("host:5000/shop"), "host:5000/shop:latest");
}

TEST(PushedImages, OnlyOldFilesThatNoImageNeedsAreRemoved) {
  std::string directory = ::testing::TempDir() + "stele-blobs-XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  const BlobStore blobs(directory);
  for (const std::string content : {"kept", "asked for", "unused"}) {
    const std::string digest = Sha256Hex(content);
    const std::filesystem::path scratch = blobs.ScratchOf(digest, digest);
    ASSERT_TRUE(blobs.Append(scratch, 0, content + "lost piece").ok());
    ASSERT_TRUE(blobs.Append(scratch, 2, content.substr(2)).ok());
    ASSERT_TRUE(blobs.Commit(scratch, digest).ok());
    std::filesystem::last_write_time(
        blobs.PathOf(digest),
        std::filesystem::file_time_type::clock::now() - std::chrono::hours(2));
  }
  EXPECT_TRUE(blobs.Has(Sha256Hex("asked for")));
  blobs.RemoveOthers({Sha256Hex("kept")});
  EXPECT_TRUE(blobs.Has(Sha256Hex("kept")) && blobs.Has(Sha256Hex("asked for")));
  EXPECT_FALSE(blobs.Has(Sha256Hex("unused")));
  std::filesystem::remove_all(directory);
}

TEST(PushedImages, ANeededImageSurvivesTheLossOfTheList) {
  namespace fs = std::filesystem;
  std::string directory = ::testing::TempDir() + "stele-blobs-XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  Strings announced;
  ImageHolder holder({}, directory, directory + "/no-engine",
                     [&](Strings ids) { announced = std::move(ids); });
  const BlobStore& blobs = holder.blobs();
  fs::create_directories(blobs.directory());
  const auto add = [&](const std::string& content) {
    fs::path path = blobs.PathOf(Sha256Hex(content));
    std::ofstream(path) << content;
    fs::last_write_time(path, fs::file_time_type::clock::now() - std::chrono::hours(2));
    return path;
  };
  const fs::path layer = add("layer");
  const fs::path unused = add("unused");
  const fs::path config =
      add(R"({"os":"linux","architecture":"amd64","rootfs":{"diff_ids":["sha256:)" +
          Sha256Hex("layer") + R"("]}})");
  const std::map<std::string, NeededImage> needed = {
      {config.filename(), {.name = "web:latest", .arch = "amd64"}}};
  holder.Sweep(needed, absl::Hours(1));
  EXPECT_TRUE(fs::exists(layer) && fs::exists(config));
  EXPECT_FALSE(fs::exists(unused));
  holder.Survey(/*reads=*/true);
  EXPECT_THAT(announced, ElementsAre(config.filename()));
  fs::remove_all(directory);
}

}  // namespace
}  // namespace stele::fleet
