#include "src/server/front/open_calls.h"

#include <utility>

#include "src/raft/check.h"

namespace stele::server {

void OpenCalls::Open(Call* call, Share* share, bool is_request) {
  STELE_CHECK(call->share_ == nullptr && most_silent_ > 0);
  call->share_ = share;
  call->is_silent_ = true;
  call->is_request_ = is_request;
  if (is_request) ++share->requests;
  open_.Add(1);
  ++share->open;
  if (++share->silent <= kSparedSilentCalls) return;
  call->place_ = silent_.insert(silent_.end(), call);
  silent_count_.Set(silent_.size());
  if (!silent_count_.Exceeds(most_silent_)) return;

  Call* const oldest = silent_.front();
  silent_.pop_front();
  silent_count_.Set(silent_.size());
  oldest->place_.reset();
  // It may have come amid many that have spoken since.
  if (oldest->share_->silent <= kSparedSilentCalls) return;
  EndSilence(oldest);
  ++crowded_out_;
  oldest->OnCrowdedOut();
}

void OpenCalls::OnPartOfRequest(Call* call) {
  if (call->place_) silent_.splice(silent_.end(), silent_, *call->place_);
}

void OpenCalls::EndSilence(Call* call) {
  if (!std::exchange(call->is_silent_, false)) return;
  --call->share_->silent;
  if (!call->place_) return;
  silent_.erase(*std::exchange(call->place_, std::nullopt));
  silent_count_.Set(silent_.size());
}

void OpenCalls::Close(Call* call) {
  if (call->share_ == nullptr) return;
  EndSilence(call);
  if (call->is_request_) --call->share_->requests;
  open_.Set(open_.own() - 1);
  --std::exchange(call->share_, nullptr)->open;
}

}  // namespace stele::server
