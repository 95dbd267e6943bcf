#include "src/features/quota/request_cost.h"

#include "proto/rpc.pb.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;

void AddPutCost(const pb::PutRequest& put, RequestCost* cost) {
  cost->puts.push_back({put.key(), put.key().size() + put.value().size()});
}

// Returns whether the transaction may delete.
bool AddTxnCost(const pb::TxnRequest& txn, RequestCost* cost) {
  bool deletes = false;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      if (operation.has_request_put()) AddPutCost(operation.request_put(), cost);
      if (operation.has_request_range()) cost->read_keys.push_back(operation.request_range().key());
      if (operation.has_request_txn()) deletes |= AddTxnCost(operation.request_txn(), cost);
      deletes |= operation.has_request_delete_range();
    }
  }
  return deletes;
}

}  // namespace

RequestCost CostOfRequest(const google::protobuf::Message& request) {
  RequestCost cost;
  const google::protobuf::Descriptor* const type = request.GetDescriptor();
  if (type == pb::PutRequest::descriptor()) {
    AddPutCost(static_cast<const pb::PutRequest&>(request), &cost);
  } else if (type == pb::TxnRequest::descriptor()) {
    const bool deletes = AddTxnCost(static_cast<const pb::TxnRequest&>(request), &cost);
    cost.is_read = !deletes && cost.puts.empty();
  } else if (type == pb::RangeRequest::descriptor()) {
    cost.read_keys.push_back(static_cast<const pb::RangeRequest&>(request).key());
    cost.is_read = true;
  }
  cost.is_write = !cost.puts.empty() || type == pb::LeaseGrantRequest::descriptor();
  return cost;
}

}  // namespace stele::server
