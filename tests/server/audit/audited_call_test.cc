#include "src/server/audit/audited_call.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "nlohmann/json.hpp"
#include "proto/command.pb.h"
#include "proto/rpc.pb.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using nlohmann::json;

class PlainCall final : public Call {
 public:
  std::optional<std::string> Metadata(std::string_view) const override { return "secret-token"; }
  absl::Time deadline() const override { return absl::InfiniteFuture(); }
  std::string peer() const override { return "10.0.0.1:4711"; }
  std::string certificate_name() const override { return certificate; }
  bool ended() const override { return gone; }
  using Call::Write;
  void Write(std::span<const Bytes>) override {}
  void Finish(const absl::Status& status) override { finished = status; }
  void Reply(std::string message) override { replied = std::move(message); }
  std::size_t queued_bytes() const override { return 0; }
  void NotifyDrained(std::size_t, std::function<void()>) override {}

  std::string certificate;
  bool gone = false;
  std::optional<absl::Status> finished;
  std::optional<std::string> replied;
};

class AuditedCallTest : public ::testing::Test {
 protected:
  std::shared_ptr<Call> Begin(const std::string& path, const google::protobuf::Message& request) {
    return Audited(call_, path, request,
                   [this](std::string line) { lines_.push_back(std::move(line)); });
  }
  json Line() {
    EXPECT_EQ(lines_.size(), 1U);
    return lines_.empty() ? json() : json::parse(lines_.front());
  }

  const std::shared_ptr<PlainCall> call_ = std::make_shared<PlainCall>();
  std::vector<std::string> lines_;
};

TEST_F(AuditedCallTest, AWatchIsNotedWhenItIsAskedFor) {
  pb::WatchCreateRequest request;
  request.set_key("a");
  request.set_range_end("b");
  call_->certificate = "alice";
  NoteRequest(*call_, "/etcdserverpb.Watch/Watch", request, absl::PermissionDeniedError("no"), 7,
              [this](std::string line) { lines_.push_back(std::move(line)); });
  json line = Line();
  line.erase("ts");
  EXPECT_EQ(line, json::parse(R"({"method": "/etcdserverpb.Watch/Watch", "peer": "10.0.0.1:4711",
      "keys": [{"access": "read", "key": "a", "range_end": "b"}], "certificate": "alice",
      "outcome": "PERMISSION_DENIED", "error": "no", "revision": 7})"));
}

TEST_F(AuditedCallTest, SaysWhoDidWhatToWhichKeysAndHowItEnded) {
  pb::PutRequest request;
  request.set_key("k\x01\"");
  request.set_value("secret");
  const std::shared_ptr<Call> call = Begin("/etcdserverpb.KV/Put", request);
  auto who = std::make_shared<stelepb::Caller>();
  who->set_user("alice");
  call->set_caller(who);
  pb::PutResponse response;
  response.mutable_header()->set_revision(17);
  response.mutable_prev_kv()->set_value("secret");
  EXPECT_TRUE(lines_.empty());
  call->Reply(response.SerializeAsString());
  EXPECT_EQ(*call_->replied, response.SerializeAsString());

  const json line = Line();
  EXPECT_EQ(line["method"], "/etcdserverpb.KV/Put");
  EXPECT_EQ(line["peer"], "10.0.0.1:4711");
  EXPECT_EQ(line["user"], "alice");
  EXPECT_EQ(line["outcome"], "OK");
  EXPECT_EQ(line["revision"], 17);
  EXPECT_EQ(line["keys"], json::parse(R"([{"access":"write","key":"k\\x01\\\""}])"));
  EXPECT_EQ(lines_.front().find("secret"), std::string::npos);
}

TEST_F(AuditedCallTest, NamesWholeRangesAndAllBranches) {
  pb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->set_key("a");
  txn.mutable_success(0)->mutable_request_range()->set_range_end("b");
  txn.add_failure()->mutable_request_delete_range()->set_key("c");
  Begin("/etcdserverpb.KV/Txn", txn)->Finish(absl::PermissionDeniedError("no"));
  const json line = Line();
  EXPECT_EQ(line["keys"].size(), 2U);
  EXPECT_EQ(line["keys"][0]["range_end"], "b");
  EXPECT_EQ(line["outcome"], "PERMISSION_DENIED");
  EXPECT_EQ(line["error"], "no");
  EXPECT_FALSE(line.contains("revision"));
  EXPECT_EQ(call_->finished->code(), absl::StatusCode::kPermissionDenied);
}

TEST_F(AuditedCallTest, NeverTellsPasswords) {
  pb::AuthUserAddRequest request;
  request.set_name("bob");
  request.set_password("secret");
  request.set_hashedpassword("secret");
  Begin("/etcdserverpb.Auth/UserAdd", request)->Reply("");
  EXPECT_EQ(Line()["request"], json::parse(R"({"name":"bob"})"));
  EXPECT_EQ(lines_.front().find("secret"), std::string::npos);
}

TEST_F(AuditedCallTest, TellsWhatWasGranted) {
  pb::AuthRoleGrantPermissionRequest request;
  request.set_name("r");
  request.mutable_perm()->set_permtype(authpb::Permission::WRITE);
  request.mutable_perm()->set_key("a");
  Begin("/etcdserverpb.Auth/RoleGrantPermission", request)->Reply("");
  EXPECT_EQ(Line()["request"],
            json::parse(R"({"name":"r","perm":{"permType":"WRITE","key":"a"}})"));
}

TEST_F(AuditedCallTest, ACertificateSaysWho) {
  call_->certificate = "carol";
  Begin("/etcdserverpb.Maintenance/Status", pb::StatusRequest())->Reply("");
  EXPECT_EQ(Line()["certificate"], "carol");
}

TEST_F(AuditedCallTest, ACallThatIsGivenUpIsCancelled) {
  Begin("/etcdserverpb.KV/Put", pb::PutRequest()).reset();
  EXPECT_EQ(Line()["outcome"], "CANCELLED");
}

TEST_F(AuditedCallTest, OnlyTheFirstEndCounts) {
  const std::shared_ptr<Call> call = Begin("/etcdserverpb.KV/Put", pb::PutRequest());
  call->Finish(absl::InternalError("first"));
  call->Reply("");
  EXPECT_EQ(Line()["error"], "first");
}

}  // namespace
}  // namespace stele::server
