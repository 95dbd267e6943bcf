// The tables of methods and fields against the API's own description: nothing of it is without a
// row, and the rows say what the code does.
#include "src/server/auth/method_access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/dynamic_message.h"
#include "google/protobuf/message.h"
#include "proto/election.pb.h"
#include "proto/health.pb.h"
#include "proto/lock.pb.h"
#include "proto/reflection.pb.h"
#include "proto/reflection_v1alpha.pb.h"
#include "proto/rpc.pb.h"
#include "proto/stele.pb.h"
#include "src/server/auth/field_rows.h"

namespace stele::server {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::FileDescriptor;
using google::protobuf::Message;
using google::protobuf::MethodDescriptor;
using storage::KeyAccess;
using storage::RequestNeeds;

std::vector<const MethodDescriptor*> AllMethods() {
  std::vector<const MethodDescriptor*> methods;
  for (const FileDescriptor* file :
       {etcdserverpb::RangeRequest::descriptor()->file(),
        v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::CampaignRequest::descriptor()->file(),
        stelepb::HistoryRequest::descriptor()->file(),
        grpc::health::v1::HealthCheckRequest::descriptor()->file(),
        grpc::reflection::v1::ServerReflectionRequest::descriptor()->file(),
        grpc::reflection::v1alpha::ServerReflectionRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      for (int j = 0; j < file->service(i)->method_count(); ++j) {
        methods.push_back(file->service(i)->method(j));
      }
    }
  }
  return methods;
}

std::string PathOf(const MethodDescriptor& method) {
  return absl::StrCat("/", method.service()->full_name(), "/", method.name());
}

TEST(MethodAccess, EveryMethodHasARowAndEveryRowAMethod) {
  std::set<std::string> paths;
  for (const MethodDescriptor* method : AllMethods()) {
    paths.insert(PathOf(*method));
    EXPECT_NE(FindMethodRow(PathOf(*method)), nullptr) << PathOf(*method);
  }
  EXPECT_GE(paths.size(), 50U);
  for (const MethodRow& row : MethodRowsOfAccess()) {
    EXPECT_EQ(paths.count(std::string(row.path)), 1U) << row.path;
    const bool needs_keys =
        row.access == MethodAccess::kKeys || row.access == MethodAccess::kKeysByNow;
    EXPECT_EQ(needs_keys, row.add_needs != nullptr) << row.path;
  }
  EXPECT_EQ(MethodRowsOfAccess().size(), paths.size());
}

TEST(MethodAccess, WhatHasNoRowIsNobodys) {
  EXPECT_EQ(FindMethodRow("/etcdserverpb.KV/Steal"), nullptr);
  EXPECT_EQ(FindMethodRow(""), nullptr);
}

TEST(FieldRows, EveryFieldOfEveryRequestHasARow) {
  for (const MethodDescriptor* method : AllMethods()) {
    EXPECT_THAT(FieldsWithoutRow(*method->input_type()), testing::IsEmpty()) << PathOf(*method);
  }
}

void CollectFields(const Descriptor& message, std::set<std::string>* fields) {
  for (int i = 0; i < message.field_count(); ++i) {
    if (!fields->insert(message.field(i)->full_name()).second) continue;
    if (message.field(i)->message_type() != nullptr) {
      CollectFields(*message.field(i)->message_type(), fields);
    }
  }
}

TEST(FieldRows, NoRowIsOfAFieldThatIsNotThere) {
  std::set<std::string> fields;
  for (const MethodDescriptor* method : AllMethods()) CollectFields(*method->input_type(), &fields);
  for (const FieldRow& row : FieldRows()) {
    EXPECT_EQ(fields.count(std::string(row.field)), 1U) << row.field;
  }
  EXPECT_EQ(FieldRows().size(), fields.size());
}

// What a request needs, as text that can be compared.
std::string Describe(const RequestNeeds& needs) {
  std::string text;
  for (const storage::KeyNeed& need : needs.keys) {
    absl::StrAppend(&text, need.access == KeyAccess::kRead ? "R" : "W", "(", std::string(need.key),
                    ",", std::string(need.range_end), ") ");
  }
  for (const std::int64_t lease : needs.read_leases) absl::StrAppend(&text, "RL", lease, " ");
  for (const std::int64_t lease : needs.written_leases) absl::StrAppend(&text, "WL", lease, " ");
  return text;
}

// Sets the field of a message to something that it is not by itself.
void Set(Message* message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& reflection = *message->GetReflection();
  if (field.is_repeated()) {
    if (field.cpp_type() == FieldDescriptor::CPPTYPE_ENUM) {
      reflection.AddEnumValue(message, &field, 1);
    } else if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      reflection.AddString(message, &field, "marker");
    }
    return;
  }
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      return reflection.SetString(message, &field, "marker");
    case FieldDescriptor::CPPTYPE_INT64:
      return reflection.SetInt64(message, &field, 77);
    case FieldDescriptor::CPPTYPE_UINT64:
      return reflection.SetUInt64(message, &field, 77);
    case FieldDescriptor::CPPTYPE_BOOL:
      return reflection.SetBool(message, &field, true);
    case FieldDescriptor::CPPTYPE_ENUM:
      return reflection.SetEnumValue(message, &field, 1);
    default:
      FAIL() << field.full_name() << ": the test cannot set this";
  }
}

// Fills the fields that a request must have to mean anything.
void FillKeys(Message* message) {
  for (const char* name : {"key", "name"}) {
    const FieldDescriptor* field = message->GetDescriptor()->FindFieldByName(name);
    if (field != nullptr && field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      message->GetReflection()->SetString(message, field, "k");
    }
  }
  const FieldDescriptor* id = message->GetDescriptor()->FindFieldByName("ID");
  if (id != nullptr && id->cpp_type() == FieldDescriptor::CPPTYPE_INT64) {
    message->GetReflection()->SetInt64(message, id, 5);
  }
}

// A place inside a request of a method where a message of some type can be.
struct Place {
  std::string path;  // of the method
  std::unique_ptr<Message> request;
  Message* inside = nullptr;
};

// Every place of every message type inside the request of one method; transactions once.
void CollectPlaces(const MethodRow& row, Message* at, const Message& root,
                   std::vector<const FieldDescriptor*> way, std::set<std::string>* seen,
                   std::vector<Place>* places) {
  Place place{std::string(row.path), std::unique_ptr<Message>(root.New()), nullptr};
  Message* inside = place.request.get();
  for (const FieldDescriptor* field : way) {
    inside = field->is_repeated() ? inside->GetReflection()->AddMessage(inside, field)
                                  : inside->GetReflection()->MutableMessage(inside, field);
  }
  FillKeys(inside);
  place.inside = inside;
  places->push_back(std::move(place));
  const Descriptor& type = *at->GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor* field = type.field(i);
    if (field->message_type() == nullptr) continue;
    if (!seen->insert(field->full_name()).second) continue;
    way.push_back(field);
    const std::unique_ptr<Message> next(google::protobuf::MessageFactory::generated_factory()
                                            ->GetPrototype(field->message_type())
                                            ->New());
    CollectPlaces(row, next.get(), root, way, seen, places);
    way.pop_back();
  }
}

// The message that stands for the request of a stream.
const Descriptor* CheckedMessage(const MethodDescriptor& method) {
  return method.name() == "Watch" && method.service()->name() == "Watch"
             ? etcdserverpb::WatchCreateRequest::descriptor()
             : method.input_type();
}

std::vector<Place> AllPlaces() {
  std::vector<Place> places;
  for (const MethodDescriptor* method : AllMethods()) {
    const MethodRow* row = FindMethodRow(PathOf(*method));
    if (row == nullptr || row->access != MethodAccess::kKeys) continue;
    const std::unique_ptr<Message> root(google::protobuf::MessageFactory::generated_factory()
                                            ->GetPrototype(CheckedMessage(*method))
                                            ->New());
    std::set<std::string> seen;
    CollectPlaces(*row, root.get(), *root, {}, &seen, &places);
  }
  return places;
}

std::string NeedsOf(const Place& place) {
  RequestNeeds needs;
  FindMethodRow(place.path)->add_needs(*place.request, &needs);
  return Describe(needs);
}

// Wherever a field can be, in whatever depth: one that touches keys changes what the request needs,
// in the way its row says, and one that does not changes nothing.
TEST(FieldRows, SayWhatTheCodeDoes) {
  int looked_at = 0;
  for (const Place& place : AllPlaces()) {
    const Descriptor& type = *place.inside->GetDescriptor();
    const std::string before = NeedsOf(place);
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor& field = *type.field(i);
      if (field.message_type() != nullptr) continue;
      const std::unique_ptr<Message> kept(place.inside->New());
      kept->CopyFrom(*place.inside);
      Set(place.inside, field);
      const std::string after = NeedsOf(place);
      const std::string what =
          absl::StrCat(place.path, ": ", field.full_name(), ": ", before, " -> ", after);
      ++looked_at;
      switch (FindFieldRow(field.full_name())->effect) {
        case FieldEffect::kNone:
          EXPECT_EQ(after, before) << what;
          break;
        case FieldEffect::kReads:
        case FieldEffect::kReadsToo:
          EXPECT_NE(after, before) << what;
          EXPECT_THAT(after, testing::HasSubstr("R(")) << what;
          break;
        case FieldEffect::kWrites:
          EXPECT_NE(after, before) << what;
          EXPECT_THAT(after, testing::HasSubstr("W(")) << what;
          break;
        case FieldEffect::kLeaseWrite:
          // Only Proclaim puts the leader's key on the lease again.
          if (place.path.ends_with("/Resign")) break;
          EXPECT_THAT(after, testing::HasSubstr("WL77")) << what;
          break;
        case FieldEffect::kLeaseRead:
          // Both fields of a LeaseTimeToLiveRequest are needed for it to show keys.
          if (field.name() == "keys") {
            EXPECT_THAT(after, testing::HasSubstr("RL5")) << what;
          }
          break;
        case FieldEffect::kInside:
          ADD_FAILURE() << what << ": is not a message";
      }
      place.inside->CopyFrom(*kept);
    }
  }
  EXPECT_GT(looked_at, 80);
}

etcdserverpb::TxnRequest Nested(int depth) {
  etcdserverpb::TxnRequest txn;
  if (depth == 0) {
    txn.add_compare()->set_key("compared");
    txn.add_success()->mutable_request_put()->set_key("put");
    txn.add_failure()->mutable_request_delete_range()->set_key("deleted");
    txn.add_failure()->mutable_request_range()->set_key("read");
    return txn;
  }
  *txn.add_failure()->mutable_request_txn() = Nested(depth - 1);
  return txn;
}

TEST(RequestNeeds, TransactionsAreLookedIntoToAnyDepth) {
  for (int depth : {0, 1, 2, 5, 40}) {
    RequestNeeds needs;
    const etcdserverpb::TxnRequest txn = Nested(depth);
    storage::AddNeeds(txn, &needs);
    EXPECT_EQ(Describe(needs), "R(compared,) W(put,) W(deleted,) R(read,) ") << depth;
  }
}

}  // namespace
}  // namespace stele::server
