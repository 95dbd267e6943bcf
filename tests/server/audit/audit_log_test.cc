#include "src/server/audit/audit_log.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

#include "tests/server/fake_clock.h"

namespace stele::server {
namespace {

std::string ReadFile(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

class AuditLogTest : public ::testing::Test {
 protected:
  AuditLogTest() { std::remove(path_.c_str()); }
  ~AuditLogTest() override {
    std::remove(path_.c_str());
    std::remove(moved_.c_str());
  }

  const std::string path_ = ::testing::TempDir() + "/audit-" +
                            ::testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string moved_ = path_ + ".1";
  FakeClock clock_;
};

TEST_F(AuditLogTest, WritesLinesInTheirOrder) {
  auto log = AuditLog::Open(path_, &clock_);
  ASSERT_TRUE(log.ok());
  (*log)->Note("one");
  (*log)->Note("two");
  EXPECT_EQ(ReadFile(path_), "");
  EXPECT_TRUE((*log)->RunOnce());
  EXPECT_FALSE((*log)->RunOnce());
  EXPECT_EQ(ReadFile(path_), "one\ntwo\n");
  struct stat facts = {};
  ASSERT_EQ(::stat(path_.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777U, 0600U);
}

TEST_F(AuditLogTest, AddsToWhatIsThereAndWritesWhatIsLeftAtTheEnd) {
  for (const char* line : {"one", "two"}) {
    auto log = AuditLog::Open(path_, &clock_);
    ASSERT_TRUE(log.ok());
    (*log)->Note(line);
  }
  EXPECT_EQ(ReadFile(path_), "one\ntwo\n");
}

TEST_F(AuditLogTest, GoesOnInANewFileAfterARename) {
  auto log = AuditLog::Open(path_, &clock_);
  ASSERT_TRUE(log.ok());
  (*log)->Note("one");
  (*log)->RunOnce();
  ASSERT_EQ(std::rename(path_.c_str(), moved_.c_str()), 0);
  clock_.Advance(absl::Seconds(2));
  (*log)->Note("two");
  (*log)->RunOnce();
  EXPECT_EQ(ReadFile(moved_), "one\n");
  EXPECT_EQ(ReadFile(path_), "two\n");
}

TEST_F(AuditLogTest, CountsWhatIsLost) {
  auto full = AuditLog::Open("/dev/full", &clock_);
  ASSERT_TRUE(full.ok());
  (*full)->Note("one");
  (*full)->RunOnce();
  EXPECT_EQ((*full)->lost(), 1U);
  for (std::size_t i = 0; i < AuditLog::kLinesWaitingMax + 3; ++i) (*full)->Note("x");
  EXPECT_EQ((*full)->lost(), 4U);
}

TEST_F(AuditLogTest, NamesTheFileThatCannotBeOpened) {
  const auto log = AuditLog::Open("/does/not/exist", &clock_);
  EXPECT_EQ(log.status().message(), "cannot open /does/not/exist: No such file or directory");
}

}  // namespace
}  // namespace stele::server
