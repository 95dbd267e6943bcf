#include "src/server/gateway/json_transcoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "proto/rpc.pb.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using ::testing::HasSubstr;

class JsonTranscoderTest : public ::testing::Test {
 protected:
  template <class Message>
  Message Parsed(const std::string& json) {
    const absl::StatusOr<std::string> bytes = transcoder_.ToMessage(*Message::descriptor(), json);
    EXPECT_TRUE(bytes.ok()) << json << bytes.status();
    Message message;
    EXPECT_TRUE(message.ParseFromString(bytes.value_or("")));
    return message;
  }
  std::string Refused(const std::string& json) {
    const auto bytes = transcoder_.ToMessage(*pb::RangeRequest::descriptor(), json);
    EXPECT_EQ(bytes.status().code(), absl::StatusCode::kInvalidArgument) << json;
    return std::string(bytes.status().message());
  }
  template <class Message>
  std::string Json(const Message& message) {
    return transcoder_.ToJson(*Message::descriptor(), message.SerializeAsString())
        .value_or("error");
  }

  const JsonTranscoder transcoder_;
};

TEST_F(JsonTranscoderTest, NamesNumbersAndEnumsMayBeWrittenInSeveralWays) {
  for (const char* json :
       {R"({"key":"YQ==","limit":"5","sort_order":"DESCEND","serializable":true})",
        R"({"key":"YQ==","limit":5,"sortOrder":2,"serializable":true})",
        R"({"key":"YQ==","limit":5,"sortOrder":"DESCEND","serializable":true,"revision":null})",
        R"({"key":"YQ==","limit":5,"sort_order":2,"serializable":true,"new":[{"x":[[1]]}]})"}) {
    const auto request = Parsed<pb::RangeRequest>(json);
    EXPECT_EQ(request.key(), "a") << json;
    EXPECT_EQ(request.limit(), 5) << json;
    EXPECT_EQ(request.sort_order(), pb::RangeRequest::DESCEND) << json;
    EXPECT_TRUE(request.serializable()) << json;
  }
}

// protobuf takes an object without a name for an element of the list, or the message, around it.
TEST_F(JsonTranscoderTest, FieldsWithoutANameAreNobodysLikeOtherUnknownOnes) {
  const auto txn = Parsed<pb::TxnRequest>(
      R"({"success":[{"":{"key":"Yg=="},"request_put":{"key":"YQ==","":{"key":"Yg=="}}}],"":7})");
  pb::TxnRequest expected;
  expected.add_success()->mutable_request_put()->set_key("a");
  EXPECT_EQ(txn.ShortDebugString(), expected.ShortDebugString());
}

TEST_F(JsonTranscoderTest, NothingIsAMessageWithoutFields) {
  for (const char* json : {"", " \r\n\t", "{}", "null", " null "}) {
    EXPECT_EQ(Parsed<pb::RangeRequest>(json).ByteSizeLong(), 0U) << json;
  }
}

TEST_F(JsonTranscoderTest, WhatIsNoMessageIsRefused) {
  for (const char* json :
       {"{", "[]", "7", "\"x\"", "{'key':'YQ=='}", R"({key:"YQ=="})", R"({"key":"YQ==",})", "{}{}",
        R"({"key":{} x)", R"({"key":5})", R"({"key":"!"})", R"({"limit":"x"})", R"({"limit":5.5})",
        R"({"sort_order":"SIDEWAYS"})", R"({"limit":"9223372036854775808"})"}) {
    EXPECT_NE(Refused(json), "") << json;
  }
}

TEST_F(JsonTranscoderTest, ErrorsAreShort) {
  const std::string value(1'000'000, '!');
  const std::string cause = Refused(absl::StrCat(R"({"key":")", value, R"("})"));
  EXPECT_THAT(cause, HasSubstr("(key): invalid value"));
  EXPECT_THAT(cause, HasSubstr("TYPE_BYTES"));
  EXPECT_LT(cause.size(), 300U);
}

std::string Nested(int levels) {
  std::string json = "{}";
  for (int i = 1; i < levels; ++i) json = absl::StrCat(R"({"x":)", json, "}");
  return json;
}

TEST_F(JsonTranscoderTest, DepthIsBounded) {
  EXPECT_EQ(Parsed<pb::RangeRequest>(Nested(kJsonDepthMax)).ByteSizeLong(), 0U);
  EXPECT_THAT(Refused(Nested(kJsonDepthMax + 1)), HasSubstr("nested deeper than 64 levels"));
  std::string deep(1'000'000, '[');
  EXPECT_THAT(Refused(deep), HasSubstr("nested deeper than 64 levels"));
}

// The deepest transactions that are let in: with lists, and in the shortest form protobuf takes.
TEST_F(JsonTranscoderTest, TheAnswerToWhatWasAcceptedCanBeWritten) {
  for (const auto& [before, behind] :
       {std::pair<std::string, std::string>{R"({"success":[{"request_txn":)", "}]}"},
        std::pair<std::string, std::string>{R"({"success":{"request_txn":)", "}}"}}) {
    std::string json = R"({"success":{"request_range":{}}})";
    pb::TxnResponse response;
    response.add_responses()->mutable_response_range()->add_kvs()->set_key("a");
    response.mutable_responses(0)->mutable_response_range()->mutable_header()->set_revision(1);
    int depth = 0;
    while (transcoder_.ToMessage(*pb::TxnRequest::descriptor(), absl::StrCat(before, json, behind))
               .ok()) {
      json = absl::StrCat(before, json, behind);
      pb::TxnResponse outer;
      *outer.add_responses()->mutable_response_txn() = response;
      response = outer;
      ++depth;
      ASSERT_NE(Json(response), "error") << depth;
    }
    EXPECT_GE(depth, 20);
  }
}

TEST_F(JsonTranscoderTest, AnswersHaveTheNamesOfTheProtoFilesAndNoDefaults) {
  pb::RangeResponse response;
  response.mutable_header()->set_cluster_id(18'000'000'000'000'000'000U);
  auto* pair = response.add_kvs();
  pair->set_key("a\xff");
  pair->set_create_revision(1);
  pair->set_value("");
  EXPECT_EQ(Json(response), R"({"header":{"cluster_id":"18000000000000000000"},)"
                            R"("kvs":[{"key":"Yf8=","create_revision":"1"}]})");
  EXPECT_EQ(Json(pb::PutResponse()), "{}");
  pb::AlarmResponse alarms;
  alarms.add_alarms()->set_alarm(pb::NOSPACE);
  EXPECT_EQ(Json(alarms), R"({"alarms":[{"alarm":"NOSPACE"}]})");
}

}  // namespace
}  // namespace stele::server
