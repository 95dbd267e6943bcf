#include <gtest/gtest.h>

#include <memory>
#include <random>
#include <string>

#include "rocksdb/file_checksum.h"
#include "src/storage/engine/rocks_options.h"

namespace stele::storage {
namespace {

// Earlier releases store the checksum that RocksDB computes itself.
TEST(TableChecksumTest, IsTheSameAsThatOfRocksDb) {
  const auto ours = MakeDbOptions({}).file_checksum_gen_factory;
  const auto theirs = rocksdb::GetFileChecksumGenCrc32cFactory();
  EXPECT_STREQ(ours->Name(), theirs->Name());
  std::mt19937 random(1);
  for (int pieces = 0; pieces < 20; ++pieces) {
    const auto actual = ours->CreateFileChecksumGenerator({});
    const auto expected = theirs->CreateFileChecksumGenerator({});
    for (int i = 0; i < pieces; ++i) {
      std::string piece(random() % (1U << static_cast<unsigned>(i)), '\0');
      for (char& byte : piece) byte = static_cast<char>(random());
      actual->Update(piece.data(), piece.size());
      expected->Update(piece.data(), piece.size());
    }
    actual->Finalize();
    expected->Finalize();
    EXPECT_STREQ(actual->Name(), expected->Name());
    EXPECT_EQ(actual->GetChecksum(), expected->GetChecksum()) << pieces;
  }
}

TEST(TableChecksumTest, DoesNotStandInForAnotherFunction) {
  const auto factory = MakeDbOptions({}).file_checksum_gen_factory;
  rocksdb::FileChecksumGenContext context;
  context.requested_checksum_func_name = "FileChecksumCrc32c";
  EXPECT_NE(factory->CreateFileChecksumGenerator(context), nullptr);
  context.requested_checksum_func_name = "other";
  EXPECT_EQ(factory->CreateFileChecksumGenerator(context), nullptr);
}

}  // namespace
}  // namespace stele::storage
