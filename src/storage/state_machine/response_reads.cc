#include "src/storage/state_machine/response_reads.h"

#include <variant>

#include "src/base/status_macros.h"
#include "src/raft/check.h"

namespace stele::storage {
namespace {

// Visits the responses of the operations in the order in which they ran.
class ResponseFiller {
 public:
  ResponseFiller(const ResponseReads& reads, RangeBounds bounds) : reads_(reads), left_(bounds) {}

  absl::Status operator()(etcdserverpb::RangeResponse& response) {
    const std::uint32_t operation = operation_++;
    if (is_done() || reads_.reads[next_].operation != operation) return absl::OkStatus();
    const ResponseReads::Read& read = reads_.reads[next_++];
    return reads_.view->RangeWithin(read.request, read.last, &left_, &response);
  }
  absl::Status operator()(etcdserverpb::PutResponse& response) {
    etcdserverpb::RangeResponse before;
    STELE_TRY((*this)(before));
    if (!before.kvs().empty()) response.mutable_prev_kv()->Swap(before.mutable_kvs(0));
    return absl::OkStatus();
  }
  absl::Status operator()(etcdserverpb::DeleteRangeResponse& response) {
    etcdserverpb::RangeResponse before;
    STELE_TRY((*this)(before));
    response.mutable_prev_kvs()->Swap(before.mutable_kvs());
    return absl::OkStatus();
  }
  absl::Status operator()(etcdserverpb::TxnResponse& response) {
    for (etcdserverpb::ResponseOp& each : *response.mutable_responses()) {
      if (each.has_response_range()) STELE_TRY((*this)(*each.mutable_response_range()));
      if (each.has_response_put()) STELE_TRY((*this)(*each.mutable_response_put()));
      if (each.has_response_txn()) STELE_TRY((*this)(*each.mutable_response_txn()));
      if (each.has_response_delete_range()) {
        STELE_TRY((*this)(*each.mutable_response_delete_range()));
      }
    }
    return absl::OkStatus();
  }
  absl::Status operator()(auto& /*other*/) { return absl::OkStatus(); }

  bool is_done() const { return next_ == reads_.reads.size(); }

 private:
  const ResponseReads& reads_;
  RangeBounds left_;
  std::uint32_t operation_ = 0;
  std::size_t next_ = 0;
};

}  // namespace

absl::Status CompleteResponse(RangeBounds bounds, CommandResult* result) {
  if (result->reads == nullptr) return absl::OkStatus();
  STELE_CHECK(result->status.ok() && result->reads->view != nullptr);
  ResponseFiller filler(*result->reads, bounds);
  STELE_TRY(std::visit(filler, result->response));
  STELE_CHECK(filler.is_done());
  result->reads = nullptr;
  return absl::OkStatus();
}

CommandResult Completed(CommandResult result) {
  result.status.Update(CompleteResponse({}, &result));
  return result;
}

}  // namespace stele::storage
