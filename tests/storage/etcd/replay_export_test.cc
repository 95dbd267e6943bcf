// Entries of etcd applied to a store, and the store written as etcd's database.
#include <google/protobuf/text_format.h>

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/bolt_writer.h"
#include "src/storage/etcd/export_etcd.h"
#include "src/storage/etcd/import_etcd.h"
#include "src/storage/etcd/imported_state.h"
#include "src/storage/etcd/replay_etcd.h"
#include "src/storage/tables/auth_table.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

template <class Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

class EtcdStoreTest : public ::testing::Test {
 protected:
  void SetUp() override { store_ = StateMachine::Open(&engine_, {}).value(); }

  // At auth revision 5, with root, and alice, who may use the key "a".
  void EnableAuth() {
    const std::unique_ptr<WriteBatch> batch = engine_.NewBatch();
    WriteAuth(FromText<stelepb::AuthRecord>("enabled: true revision: 5"),
              {FromText<authpb::User>("name: 'root' roles: 'root'"),
               FromText<authpb::User>("name: 'alice' roles: 'r'")},
              {FromText<authpb::Role>("name: 'r' keyPermission { permType: READWRITE key: 'a' }")},
              batch.get());
    ASSERT_TRUE(engine_.Write(batch.get()).ok());
    SetUp();
  }

  // "wrote" if it made a revision, "refused", or "".
  std::string Replay(const std::string& request, const std::string& user = "", int revision = 5) {
    etcdfilespb::Entry entry;
    entry.set_data(FromText<etcdfilespb::Request>(absl::StrCat(request, " header { user: '", user,
                                                               "' auth_revision: ", revision, " }"))
                       .SerializeAsString());
    const std::int64_t before = store_->View()->current_revision();
    const absl::Status status = ReplayEtcdEntry(entry, 2, store_.get());
    EXPECT_TRUE(status.ok() || absl::IsFailedPrecondition(status)) << status;
    if (!status.ok()) return "refused";
    return store_->View()->current_revision() > before ? "wrote" : "";
  }

  // The records of the bucket "key".
  int Export() {
    EXPECT_TRUE(ExportEtcd(*engine_.Snapshot(), &fs_, "/db", [](auto, auto) {}).ok());
    int records = 0;
    const auto count = [&records](auto, auto) {
      ++records;
      return absl::OkStatus();
    };
    EXPECT_TRUE(BoltFile::Open(&fs_, "/db")->ForEach("key", count).ok());
    return records;
  }

  sim::SimFileSystem fs_{1};
  MemEngine engine_;
  std::unique_ptr<StateMachine> store_;
};

TEST_F(EtcdStoreTest, RequestsHaveTheEffectThatTheyHaveInEtcd) {
  EXPECT_EQ(Replay("put { key: 'a' lease: 7 }"), "");
  EXPECT_EQ(Replay("lease_grant { ID: 7 TTL: 1 }"), "");
  EXPECT_EQ(store_->View()->Lease(7).value_or(LeaseChange()).ttl_seconds, 2);
  EXPECT_EQ(Replay("put { key: 'a' lease: 7 }"), "wrote");
  EXPECT_EQ(Replay("authenticate: 'x'"), "");
  EXPECT_EQ(Replay("alarm { action: ACTIVATE alarm: NOSPACE }"), "");
  EXPECT_EQ(Replay("put { key: 'b' }"), "");
  EXPECT_EQ(Replay("lease_revoke { ID: 7 }"), "wrote");
}

TEST_F(EtcdStoreTest, WhatEtcdsMembersApplyDifferentlyIsRefused) {
  EXPECT_EQ(Replay("txn { success { request_range { key: 'a' revision: 1 } } "
                   "success { request_put { key: 'a' } } }"),
            "wrote");
  EXPECT_EQ(Replay("txn { success { request_range { key: 'a' revision: 9 } } "
                   "success { request_put { key: 'a' } } }"),
            "refused");
}

TEST_F(EtcdStoreTest, PermissionsAreChecked) {
  EnableAuth();
  EXPECT_EQ(Replay("lease_grant { ID: 7 TTL: 9 }"), "");
  EXPECT_EQ(Replay("put { key: 'b' lease: 7 }", "root"), "wrote");
  EXPECT_EQ(Replay("put { key: 'a' }", "alice"), "wrote");
  EXPECT_EQ(Replay("put { key: 'a' }"), "");
  EXPECT_EQ(Replay("put { key: 'a' }", "alice", 4), "");
  EXPECT_EQ(Replay("put { key: 'b' }", "alice"), "");
  EXPECT_EQ(Replay("put { key: 'a' lease: 7 }", "alice"), "");
  EXPECT_EQ(Replay("lease_revoke { ID: 7 }", "alice"), "");
  EXPECT_EQ(Replay("txn { success { request_put { key: 'a' } } }", "alice"), "wrote");
  EXPECT_EQ(Replay("txn { failure { request_put { key: 'b' } } }", "alice"), "");
  EXPECT_EQ(Replay("txn { success { request_put { key: 'a' lease: 7 } } }", "alice"), "refused");
  EXPECT_EQ(
      Replay("txn { success { request_txn { success { request_put { key: 'b' } } } } }", "alice"),
      "refused");
  EXPECT_EQ(Replay("lease_revoke { ID: 7 }", "root", 4), "refused");
}

TEST_F(EtcdStoreTest, OnlyChangesOfUsersThatDoNothingAreAccepted) {
  EnableAuth();
  EXPECT_EQ(Replay("auth_enable {}", "root"), "");
  EXPECT_EQ(Replay("user_add { name: 'alice' }", "root"), "");
  EXPECT_EQ(Replay("user_grant_role { user: 'alice' role: 'r' }", "root"), "");
  EXPECT_EQ(Replay("user_add { name: 'bob' }", "alice"), "");
  EXPECT_EQ(Replay("role_add { name: '' }", "root"), "refused");
  EXPECT_EQ(Replay("password_change { name: 'alice' }", "root"), "refused");
  EXPECT_EQ(Replay("user_add { name: 'bob' }", "root"), "refused");
}

TEST_F(EtcdStoreTest, AnExportDoesNotDependOnHowFarACompactionHasCome) {
  for (const char* request :
       {"put { key: 'a' }", "put { key: 'b' }", "put { key: 'a' }", "delete_range { key: 'b' }",
        "put { key: 'c' }", "put { key: 'a' }", "compact { revision: 6 }"}) {
    Replay(request);
  }
  EXPECT_EQ(Export(), 3);
  const std::string during = fs_.ReadAll("/db").value();
  while (store_->CompactStep().value()) continue;
  EXPECT_EQ(Export(), 3);
  EXPECT_TRUE(fs_.ReadAll("/db").value() == during);

  MemEngine again;
  ASSERT_TRUE(ImportEtcd(BoltFile::Open(&fs_, "/db").value(), &again, [](auto) {}).ok());
  const stelepb::ImportedState imported = DescribeImport(*again.Snapshot(), true).value();
  EXPECT_EQ(CompareImports(imported, DescribeImport(*engine_.Snapshot(), true).value()), "");
  Replay("lease_grant { ID: 7 TTL: 9 }");
  EXPECT_EQ(CompareImports(imported, DescribeImport(*engine_.Snapshot(), true).value()),
            "the leases differ");
}

// Keys of 1,500 bytes fill a branch with two, so these counts end trees of every shape.
TEST(BoltWriterTest, TreesOfEverySizeAreReadBackAndHaveNoBranchWithOneChild) {
  for (int count = 0; count < 40; ++count) {
    sim::SimFileSystem fs(1);
    const std::unique_ptr<WritableFile> file = fs.OpenForWrite("/db").value();
    BoltWriter writer(file.get());
    std::string written;
    for (int i = 0; i < count; ++i) {
      const std::string key(1500, static_cast<char>('0' + i));
      const std::string value(static_cast<std::size_t>(i % 3) * 5000, 'v');
      ASSERT_TRUE(writer.Add(key, value).ok());
      written += key + value;
    }
    EXPECT_FALSE(writer.Add(count == 0 ? "" : "0", "").ok());
    ASSERT_TRUE(writer.EndBucket("bucket").ok() && writer.Finish().ok());
    std::string read;
    const auto append = [&read](std::string_view key, std::string_view value) {
      read.append(key).append(value);
      return absl::OkStatus();
    };
    ASSERT_TRUE(BoltFile::Open(&fs, "/db")->ForEach("bucket", append).ok());
    EXPECT_TRUE(read == written) << count;
    const std::string bytes = fs.ReadAll("/db").value();
    for (std::size_t page = 0; page < bytes.size(); page += 4096) {
      EXPECT_NE(bytes.substr(page + 8, 4), std::string("\1\0\1\0", 4)) << count;  // kind, count
    }
  }
}

}  // namespace
}  // namespace stele::storage
