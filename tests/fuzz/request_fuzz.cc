// The messages that clients send, every kind of them, and what is looked at before they count.
#include <memory>
#include <string>
#include <vector>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"
#include "proto/command.pb.h"
#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"
#include "proto/stele.pb.h"
#include "src/raft/check.h"
#include "src/server/api/validate.h"
#include "src/server/rpc/parse_request.h"
#include "src/storage/deep_message.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

using google::protobuf::Message;

// One of each type that a method takes.
std::vector<const Message*> RequestTypes() {
  std::vector<const Message*> types;
  for (const auto* file : {etcdserverpb::RangeRequest::descriptor()->file(),
                           v3lockpb::LockRequest::descriptor()->file(),
                           v3electionpb::LeaderRequest::descriptor()->file(),
                           stelepb::HistoryRequest::descriptor()->file()}) {
    for (int i = 0; i < file->service_count(); ++i) {
      for (int k = 0; k < file->service(i)->method_count(); ++k) {
        types.push_back(google::protobuf::MessageFactory::generated_factory()->GetPrototype(
            file->service(i)->method(k)->input_type()));
      }
    }
  }
  return types;
}

// What is accepted must fit into an entry of the log, from which every member reads it.
void CheckFitsIntoCommand(const etcdserverpb::TxnRequest& txn) {
  constexpr int kOpsMax = 128;
  NatureOf(txn);
  if (!ValidateTxn(txn, kOpsMax).ok()) return;
  stelepb::Command command;
  *command.mutable_txn() = txn;
  stelepb::Command read;
  STELE_CHECK(
      storage::ParseDeepMessage(command.SerializeAsString(), storage::kCommandDepthMax, &read));
}

void Run(std::string_view input) {
  static const std::vector<const Message*> types = RequestTypes();
  fuzz::Input in(input);
  const Message& type = *types[in.TakeByte() % types.size()];
  const std::unique_ptr<Message> request(type.New());
  const absl::Status status = ParseRequest(in.rest(), request.get());
  STELE_CHECK(status.ok() || status.code() == absl::StatusCode::kInternal);
  if (!status.ok()) return;

  const std::string written = request->SerializeAsString();
  STELE_CHECK(FirstWireFault(written, *request->GetDescriptor()).empty());
  const std::unique_ptr<Message> again(type.New());
  STELE_CHECK(ParseRequest(written, again.get()).ok() && again->SerializeAsString() == written);

  if (const auto* range = dynamic_cast<const etcdserverpb::RangeRequest*>(request.get())) {
    ValidateRange(*range).IgnoreError();
  } else if (const auto* put = dynamic_cast<const etcdserverpb::PutRequest*>(request.get())) {
    ValidatePut(*put).IgnoreError();
  } else if (const auto* txn = dynamic_cast<const etcdserverpb::TxnRequest*>(request.get())) {
    CheckFitsIntoCommand(*txn);
  }
}

const fuzz::Registration kTarget("request", Run);

}  // namespace
}  // namespace stele::server
