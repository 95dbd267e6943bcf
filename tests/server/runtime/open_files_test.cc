#include "src/server/runtime/open_files.h"

#include <gtest/gtest.h>

namespace stele::server {
namespace {

TEST(OpenFilesTest, ClientsLeaveTheStoreItsFiles) {
  for (const std::size_t limit : {64U, 1024U, 4096U, 20'000U, 1'000'000U}) {
    const ConnectionShares shares = ShareConnections(20'000, limit);
    EXPECT_GE(shares.clients, limit / 4 < 20'000 ? limit / 4 : 20'000) << limit;
    EXPECT_GE(shares.others, 1U);
    const std::size_t sockets = shares.clients + 3 * shares.others;
    EXPECT_LE(sockets + (limit < 2000 ? limit / 2 : StoreFiles(limit) + 256), limit) << limit;
    EXPECT_LT(StoreFiles(limit), limit / 2) << limit;
  }
  EXPECT_EQ(ShareConnections(20'000, 1'000'000).clients, 20'000U);
  EXPECT_EQ(ShareConnections(100, 1'000'000).clients, 100U);
}

TEST(OpenFilesTest, TheTablesOfALargeStoreStayOpen) {
  EXPECT_GE(StoreFiles(20'000), 4096);
  EXPECT_GE(StoreFiles(4096), 1024);
}

}  // namespace
}  // namespace stele::server
