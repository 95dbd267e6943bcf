// Whose data directory a member takes (data_dir.h). Root alone can try it out.
#include "src/storage/member/data_dir.h"

#include <sys/fsuid.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "gtest/gtest.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

constexpr uid_t kAlice = 12345;
constexpr uid_t kBob = 12346;

class DataDirOwnerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (::geteuid() != 0) GTEST_SKIP() << "needs root";
    std::string pattern = ::testing::TempDir() + "/stele-data-dir-XXXXXX";
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    ASSERT_EQ(::chmod(pattern.c_str(), 0755), 0);
    root_ = pattern;
  }
  ~DataDirOwnerTest() override {
    std::error_code ignored;
    std::filesystem::remove_all(root_, ignored);
  }

  std::string Make(const std::string& name, uid_t owner, mode_t mode) const {
    std::string path = root_ + "/" + name;
    EXPECT_EQ(::mkdir(path.c_str(), 0700), 0);
    EXPECT_EQ(::chown(path.c_str(), owner, 0), 0);
    EXPECT_EQ(::chmod(path.c_str(), mode), 0);
    return path;
  }
  // What `user` hears; empty: it is taken.
  static std::string Complaint(uid_t user, const std::string& path,
                               decltype(&DataDir::Open) open = DataDir::Open) {
    storage::PosixFileSystem fs;
    EXPECT_EQ(::seteuid(user), 0);
    std::string complaint(open(&fs, path).status().message());
    EXPECT_EQ(::seteuid(0), 0);
    return complaint;
  }

  std::string root_;
};

TEST_F(DataDirOwnerTest, RootsVolumeIsTakenAndWhatIsInItIsOurs) {
  EXPECT_EQ(Complaint(kAlice, Make("empty", 0, 02777), DataDir::OpenEmpty), "") << "for a backup";
  const std::string volume = Make("volume", 0, 02777);
  EXPECT_EQ(Complaint(kAlice, volume), "");
  struct stat facts {};
  ASSERT_EQ(::stat((volume + "/member").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_uid, kAlice);
  EXPECT_EQ(facts.st_mode & 0777, 0700U);
  EXPECT_EQ(Complaint(0, volume), "data directory " + volume +
                                      "/member: belongs to user 12345, not to 0, who runs this "
                                      "process");
}

TEST_F(DataDirOwnerTest, RootsClosedDirectoryIsToldApart) {
  const std::string path = Make("restored", 0, 0700);  // by root, without runuser
  EXPECT_EQ(Complaint(kAlice, path), "data directory " + path +
                                         ": belongs to user 0, not to 12345, who runs this "
                                         "process");
}

TEST_F(DataDirOwnerTest, RootMayBeGivenAnybodys) {
  const std::string path = Make("etcd", kBob, 0700);
  EXPECT_EQ(Complaint(0, path), "");
  EXPECT_EQ(Complaint(0, path), "") << "once more, with data";
}

// Storage on the network that takes root for somebody else, and so for the owner of all it makes.
TEST_F(DataDirOwnerTest, StorageMayChooseTheOwner) {
  const std::string path = Make("network", kAlice, 0700);
  storage::PosixFileSystem fs;
  for (const char* start : {"first", "second"}) {
    ::setfsuid(kAlice);
    const absl::Status status = DataDir::Open(&fs, path).status();
    ::setfsuid(0);
    EXPECT_TRUE(status.ok()) << start << ": " << status;
  }
  struct stat facts {};
  ASSERT_EQ(::stat((path + "/member").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_uid, kAlice);
}

// It may be /tmp.
TEST_F(DataDirOwnerTest, AnExistingDirectoryStaysOpenToWhomeverItIs) {
  const std::string path = Make("tmp", 0, 01777);
  EXPECT_EQ(Complaint(0, path), "");
  struct stat facts {};
  ASSERT_EQ(::stat(path.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 01777U);
  ASSERT_EQ(::stat((path + "/member").c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 07777, 0700U);
}

TEST_F(DataDirOwnerTest, NobodyElseUsesAStrangersDirectory) {
  const std::string path = Make("bobs", kBob, 0777);
  EXPECT_EQ(Complaint(kAlice, path), "data directory " + path +
                                         ": belongs to user 12346, not to 12345, who runs this "
                                         "process");
}

// Make gives it to group 0, which the test keeps.
TEST_F(DataDirOwnerTest, AVolumeOfAGroupMayChangeItsUser) {
  const std::string path = Make("volume", kBob, 0770);
  Make("volume/member", kBob, 0770);
  EXPECT_EQ(Complaint(kAlice, path), "");
  EXPECT_NE(Complaint(0, path), "") << "root would leave files that the service cannot open";
}

TEST_F(DataDirOwnerTest, OnlyTrustedLinksAreFollowed) {
  const std::string target = Make("target", 0, 0700);
  const std::string link = root_ + "/link";
  ASSERT_EQ(::symlink(target.c_str(), link.c_str()), 0);
  EXPECT_EQ(Complaint(0, link), "");
  EXPECT_TRUE(std::filesystem::exists(target + "/member"));
  ASSERT_EQ(::lchown(link.c_str(), kBob, 0), 0);
  EXPECT_EQ(Complaint(0, link), "data directory " + link + ": is a symbolic link of another user");
}

}  // namespace
}  // namespace stele::server
