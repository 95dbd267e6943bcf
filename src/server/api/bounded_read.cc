#include "src/server/api/bounded_read.h"

#include "absl/strings/str_cat.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/gateway_mark.h"

namespace stele::server {
namespace {

absl::Status ReadTooLargeError(std::size_t bytes_max) {
  if (bytes_max >= kMessageBytesMax) return MessageTooLargeError();
  return absl::ResourceExhaustedError(
      absl::StrCat("stele: this read needs more than ", bytes_max >> 20U,
                   " MiB of the member's memory; read in pages with a limit, or raise the member's "
                   "memory limit or --stele-large-response-bytes and restart it"));
}

}  // namespace

void ReadInTurn(LargeAnswers& large, const std::shared_ptr<Call>& call, BoundedRead read,
                ExplainError explain) {
  const auto fail = [call, explain = std::move(explain)](const absl::Status& status) {
    call->Finish(explain ? explain(status) : status);
  };
  large.AddRead(
      call,
      [most = large.read_bytes_max(), call, fail,
       read = std::move(read)](std::size_t allowance) mutable {
        const std::size_t budget = ResponseBudget(*call, allowance);
        const absl::Status status = read({.bytes_max = budget});
        if (absl::IsCancelled(status) && allowance < most) return false;
        if (!status.ok()) fail(absl::IsCancelled(status) ? ReadTooLargeError(budget) : status);
        return true;
      },
      fail);
}

absl::Status SendResponse(std::string&& bytes, const storage::RangeBounds& bounds,
                          const LargeAnswers* large, Call* call,
                          absl::FunctionRef<void()> on_send) {
  const bool is_small = large == nullptr || bytes.size() <= kSmallResponseBytes;
  const bool has_turn = bounds.keys_max == storage::RangeBounds::kAny;
  if (!is_small && !has_turn && large->memory().IsShort()) return storage::BeyondBoundsError();
  on_send();
  if (is_small) {
    call->Reply(std::move(bytes));
    return absl::OkStatus();
  }
  // The allocator reuses pages, so the unused part of a buffer takes memory too.
  const std::size_t size = bytes.capacity();
  call->ReplyShared(large->memory().Hold(std::move(bytes), size));
  return absl::OkStatus();
}

}  // namespace stele::server
