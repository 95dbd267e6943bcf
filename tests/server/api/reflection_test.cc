#include "src/server/api/reflection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/descriptor.pb.h"
#include "google/protobuf/descriptor_database.h"
#include "proto/command.pb.h"
#include "proto/reflection.pb.h"
#include "proto/reflection_v1alpha.pb.h"
#include "src/server/api/client_methods.h"

namespace stele::server {
namespace {

using google::protobuf::FileDescriptorProto;
using grpc::reflection::v1::ServerReflectionRequest;
using grpc::reflection::v1::ServerReflectionResponse;
using testing::Contains;
using testing::IsSupersetOf;

// Keeps what was written.
class Transcript final : public Call {
 public:
  std::optional<std::string> Metadata(std::string_view) const override { return std::nullopt; }
  absl::Time deadline() const override { return absl::InfiniteFuture(); }
  std::string peer() const override { return "test"; }
  bool ended() const override { return finished; }
  using Call::Write;
  void Write(std::span<const Bytes> parts) override {
    std::string message;
    for (const Bytes& part : parts) message += *part;
    messages.push_back(std::move(message));
  }
  void Finish(const absl::Status& end) override {
    finished = true;
    status = end;
  }
  void Reply(std::string message) override {
    Write(std::move(message));
    Finish(absl::OkStatus());
  }
  std::size_t queued_bytes() const override { return queued; }
  void NotifyDrained(std::size_t, std::function<void()>) override {}

  std::vector<std::string> messages;
  std::size_t queued = 0;
  bool finished = false;
  absl::Status status;
};

class ReflectionTest : public ::testing::Test {
 protected:
  ReflectionTest() {
    Method watch;
    watch.path = "/etcdserverpb.Watch/Watch";
    watch.kind = MethodKind::kBidiStream;
    AddClientMethods({}, {}, std::move(watch), &rows_);
    Open("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
  }

  void Open(const std::string& path) {
    const Method* method = rows_.Find(path);
    ASSERT_NE(method, nullptr);
    ASSERT_EQ(method->kind, MethodKind::kBidiStream);
    call_ = std::make_shared<Transcript>();
    stream_ = method->on_stream(call_);
  }

  ServerReflectionResponse Ask(const ServerReflectionRequest& request) {
    stream_->OnMessage(request.SerializeAsString());
    ServerReflectionResponse response;
    EXPECT_FALSE(call_->messages.empty());
    EXPECT_TRUE(response.ParseFromString(call_->messages.back()));
    EXPECT_EQ(response.original_request().SerializeAsString(), request.SerializeAsString());
    return response;
  }

  std::vector<std::string> Services() {
    ServerReflectionRequest request;
    request.set_list_services("*");
    std::vector<std::string> names;
    const ServerReflectionResponse response = Ask(request);
    for (const auto& service : response.list_services_response().service()) {
      names.push_back(service.name());
    }
    return names;
  }

  ServerReflectionResponse Symbol(const std::string& name) {
    ServerReflectionRequest request;
    request.set_file_containing_symbol(name);
    return Ask(request);
  }

  MethodRows rows_;
  std::shared_ptr<Transcript> call_;
  std::unique_ptr<CallHandler> stream_;
};

TEST_F(ReflectionTest, ListsTheServicesThatHaveRows) {
  EXPECT_THAT(Services(), IsSupersetOf({"etcdserverpb.KV", "etcdserverpb.Watch", "v3lockpb.Lock",
                                        "v3electionpb.Election", "grpc.health.v1.Health",
                                        "grpc.reflection.v1.ServerReflection",
                                        "grpc.reflection.v1alpha.ServerReflection"}));
  EXPECT_THAT(Services(), testing::Not(Contains("stelepb.Peer")));
}

// A client builds its own pool from the answer alone.
TEST_F(ReflectionTest, TellsAFileWithItsImports) {
  for (const std::string& service : Services()) {
    SCOPED_TRACE(service);
    std::map<std::string, FileDescriptorProto> files;
    const ServerReflectionResponse response = Symbol(service);
    for (const std::string& bytes : response.file_descriptor_response().file_descriptor_proto()) {
      FileDescriptorProto file;
      ASSERT_TRUE(file.ParseFromString(bytes));
      files[file.name()] = file;
    }
    google::protobuf::SimpleDescriptorDatabase database;
    for (const auto& [name, file] : files) {
      for (const std::string& import : file.dependency()) EXPECT_TRUE(files.contains(import));
      database.Add(file);
    }
    google::protobuf::DescriptorPool pool(&database);
    EXPECT_NE(pool.FindServiceByName(service), nullptr);
  }
}

TEST_F(ReflectionTest, FindsMethodsMessagesAndFiles) {
  EXPECT_TRUE(Symbol("etcdserverpb.KV.Put").has_file_descriptor_response());
  EXPECT_TRUE(Symbol("mvccpb.KeyValue").has_file_descriptor_response());
  ServerReflectionRequest request;
  request.set_file_by_filename("proto/mvcc.proto");
  EXPECT_EQ(Ask(request).file_descriptor_response().file_descriptor_proto_size(), 1);
}

TEST_F(ReflectionTest, SaysNothingOfWhatMembersSayAmongThemselves) {
  ASSERT_EQ(stelepb::Command::descriptor()->full_name(), "stelepb.Command");
  for (const char* name : {"stelepb.Command", "nonsense"}) {
    const ServerReflectionResponse response = Symbol(name);
    EXPECT_EQ(response.error_response().error_code(), 5) << name;
  }
  ServerReflectionRequest request;
  request.set_file_by_filename("proto/command.proto");
  EXPECT_EQ(Ask(request).error_response().error_code(), 5);
}

TEST_F(ReflectionTest, KnowsOfNoExtensions) {
  ServerReflectionRequest request;
  request.set_all_extension_numbers_of_type("mvccpb.KeyValue");
  EXPECT_EQ(Ask(request).all_extension_numbers_response().base_type_name(), "mvccpb.KeyValue");
  request.mutable_file_containing_extension()->set_containing_type("mvccpb.KeyValue");
  EXPECT_EQ(Ask(request).error_response().error_code(), 5);
  EXPECT_EQ(Ask(ServerReflectionRequest()).error_response().error_code(), 3);
}

TEST_F(ReflectionTest, AnswersOlderToolsUnderTheirName) {
  Open("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");
  EXPECT_THAT(Services(), Contains("etcdserverpb.KV"));
  stream_->OnHalfClose();
  EXPECT_TRUE(call_->finished);
  EXPECT_TRUE(call_->status.ok());
}

TEST_F(ReflectionTest, RefusesNonsenseAndWhoeverDoesNotRead) {
  stream_->OnMessage("\xff");
  EXPECT_EQ(call_->status.code(), absl::StatusCode::kInternal);
  Open("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
  call_->queued = std::size_t{8} << 20U;
  stream_->OnMessage(ServerReflectionRequest().SerializeAsString());
  EXPECT_EQ(call_->status.code(), absl::StatusCode::kResourceExhausted);
}

}  // namespace
}  // namespace stele::server
