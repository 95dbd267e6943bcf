// A base for calls that observe how another call ends.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/rpc/call.h"

namespace stele::server {

class ForwardingCall : public Call {
 public:
  explicit ForwardingCall(std::shared_ptr<Call> call) : call_(std::move(call)) {}

  std::optional<std::string> Metadata(std::string_view name) const override {
    return call_->Metadata(name);
  }
  absl::Time deadline() const override { return call_->deadline(); }
  std::string peer() const override { return call_->peer(); }
  std::string certificate_name() const override { return call_->certificate_name(); }
  bool ended() const override { return call_->ended(); }
  using Call::Write;
  void Write(std::span<const Bytes> parts) override { call_->Write(parts); }
  void Finish(const absl::Status& status) override {
    End(status, {});
    call_->Finish(status);
  }
  void Reply(std::string message) override {
    End(absl::OkStatus(), message);
    call_->Reply(std::move(message));
  }
  void ReplyShared(const Bytes& message) override {
    End(absl::OkStatus(), *message);
    call_->ReplyShared(message);
  }
  void ReplyInPieces(std::span<const std::string_view> pieces,
                     const std::shared_ptr<const void>& owner) override {
    End(absl::OkStatus(), pieces.front());
    call_->ReplyInPieces(pieces, owner);
  }
  std::size_t queued_bytes() const override { return call_->queued_bytes(); }
  void NotifyDrained(std::size_t threshold, std::function<void()> drained) override {
    call_->NotifyDrained(threshold, std::move(drained));
  }
  void NotifyCancelled(std::function<void()> cancelled) override {
    call_->NotifyCancelled(std::move(cancelled));
  }
  void StepAside() override { call_->StepAside(); }

 protected:
  // Called before each attempt to end the call. `response` is the response, or at least its header;
  // it is empty for Finish.
  virtual void OnEnd(const absl::Status& status, std::string_view response) = 0;

 private:
  void End(const absl::Status& status, std::string_view response) {
    // The guard notes the caller in the outermost call, and an inner one may observe too.
    call_->set_caller(caller());
    OnEnd(status, response);
  }

  const std::shared_ptr<Call> call_;
};

}  // namespace stele::server
