// Secrets, and the files that an agent writes for its containers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/magic.h>
#include <sys/vfs.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "absl/strings/escaping.h"
#include "src/fleet/engine/instance_files.h"
#include "src/fleet/model/secret_key.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr char kKeyText[] = "0123456789abcdef0123456789abcdef";

std::string Content(const fs::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

File Sent(const std::string& path, const std::string& content) {
  return {path, absl::Base64Escape(content), 0644, getuid(), getgid()};
}

TEST(FleetSecrets, OnlyTheSameKeyAndJobDecrypt) {
  const SecretKey key = SecretKey::FromText(kKeyText);
  for (const std::string& text : {std::string(), std::string("a\1\0", 3), std::string(64, 'x')}) {
    std::string sealed = *key.Encrypt(text, "db");
    EXPECT_EQ(*key.Decrypt(sealed, "db"), text);
    EXPECT_EQ(*key.Encrypt(text, "db"), sealed);
    EXPECT_FALSE(key.Decrypt(sealed, "other").ok());
    EXPECT_FALSE(SecretKey::FromText("other").Decrypt(sealed, "db").ok());
    EXPECT_FALSE(key.Decrypt(sealed.substr(0, 10), "db").ok());
    ++sealed.back();
    EXPECT_FALSE(key.Decrypt(sealed, "db").ok());
  }
  EXPECT_EQ(key.Encrypt("a", "db")->size(), key.Encrypt("a longer password", "db")->size());
}

// Stored jobs hold such data, so neither the derivation of the key nor the cipher may change.
TEST(FleetSecrets, StoredSecretsStayReadable) {
  const SecretKey key = SecretKey::FromText(kKeyText);
  EXPECT_EQ(key.id(), "a19391cc");
  EXPECT_EQ(absl::Base64Escape(*key.Encrypt("hunter2", "db")),
            "mCivkWGIaMfigYxD9/2FF9wOibladlYw5koOaPLCY070qrDXxPM9MC"
            "CJ4AzGSmxBMCm5+Vc/i1i6jdii+kOWWcO6pL+k9MKAdYfxFnLDYOY=");
}

class FleetFiles : public testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "stele-files-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    state_ = pattern;
    std::ofstream(state_ / "key") << "\xef\xbb\xbf" << kKeyText << " \r\n";
    files_.emplace(state_, state_ / "key");
  }
  void TearDown() override { fs::remove_all(state_); }

  // Returns the volume's directory.
  fs::path Seed(const std::vector<File>& files) {
    Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {"image"}};
    assignment.container.mounts = {{Mount::Type::kBind, "/src", "/data", false, "stele-p..data"}};
    assignment.container.files = {{"/data", files}};
    EXPECT_EQ(files_->Prepare(assignment).status(), absl::OkStatus());
    return state_ / "data/stele-p..data";
  }

  fs::path state_;
  std::optional<InstanceFiles> files_;
};

TEST_F(FleetFiles, ASecretIsInMemoryUntilItsInstanceIsRemoved) {
  const SecretKey key = SecretKey::FromText(kKeyText);
  File secret = Sent("", *key.Encrypt("hunter2", "a"));
  secret.key_id = key.id();
  secret.mode = 0400;
  Assignment assignment = {"h1", "a-1-1", "a", 1, 1, {"image"}};
  assignment.container.files = {{"/run/secrets/pw", {secret}}, {"/conf", {Sent("d/a.conf", "a")}}};
  const StringMap paths = files_->Prepare(assignment).value();
  const fs::path path = paths.at("/run/secrets/pw");
  struct statfs about = {};
  ASSERT_EQ(statfs(path.c_str(), &about), 0);
  EXPECT_EQ(about.f_type, TMPFS_MAGIC);
  EXPECT_EQ(Content(path), "hunter2");
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_read);
  EXPECT_EQ(fs::status(path.parent_path()).permissions(), fs::perms::owner_all);
  EXPECT_EQ(Content(paths.at("/conf") + "/d/a.conf"), "a");
  files_->Remove("a-1-1");
  for (const auto& [target, each] : paths) EXPECT_FALSE(fs::exists(each));
  assignment.job = "thief";
  EXPECT_THAT(std::string(files_->Prepare(assignment).status().message()),
              testing::HasSubstr("another key"));
  fs::remove_all(path.parent_path().parent_path());
}

TEST_F(FleetFiles, ASentFileNeverReplacesWhatAContainerWrote) {
  const fs::path data = Seed({Sent("conf", "1"), Sent("db", "1"), Sent("gone", "1")});
  std::ofstream(data / "db") << "rows";
  std::ofstream(data / "own") << "rows";
  fs::remove(data / "gone");
  files_->Remove("a-1-1");
  Seed({Sent("conf", "2"), Sent("db", "2"), Sent("gone", "2"), Sent("own", "2"),
        Sent("new/x", "2")});
  EXPECT_EQ(Content(data / "conf"), "2");
  EXPECT_EQ(Content(data / "new/x"), "2");
  EXPECT_EQ(Content(data / "db"), "rows");
  EXPECT_EQ(Content(data / "own"), "rows");
  EXPECT_FALSE(fs::exists(data / "gone"));
  Seed({});
  EXPECT_EQ(Content(data / "db"), "rows");
  EXPECT_EQ(files_->StandIns(), Strings{"stele-p..data"});
}

TEST_F(FleetFiles, ALinkInAVolumeLeadsNowhere) {
  const fs::path data = Seed({Sent("a", "1")});
  fs::create_directory(state_ / "outside");
  std::ofstream(state_ / "outside/a") << "1";
  fs::remove(data / "a");
  fs::create_symlink(state_ / "outside/a", data / "a");
  fs::create_directory_symlink(state_ / "outside", data / "d");
  Seed({Sent("a", "2"), Sent("d/b", "2")});
  EXPECT_TRUE(files_->RemoveStandIn("../outside").ok());
  EXPECT_TRUE(files_->RemoveStandIn("stele-p..data").ok());
  EXPECT_FALSE(fs::exists(data));
  EXPECT_EQ(Content(state_ / "outside/a"), "1");
  EXPECT_FALSE(fs::exists(state_ / "outside/b"));
}

TEST_F(FleetFiles, SavedOutputIsBounded) {
  for (int i = 0; i < 60; ++i) files_->SaveOutput("a-1-" + std::to_string(i), "why");
  EXPECT_EQ(files_->SavedOutput("a-1-59"), "why");
  EXPECT_EQ(std::distance(fs::directory_iterator(state_ / "output"), fs::directory_iterator()), 50);
}

}  // namespace
}  // namespace stele::fleet
