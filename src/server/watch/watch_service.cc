#include "src/server/watch/watch_service.h"

#include <memory>
#include <string_view>
#include <utility>

#include "proto/rpc.pb.h"
#include "src/server/rpc/parse_request.h"

namespace stele::server {
namespace {

// The end of the requests ends no watch: some clients send one and read on, curl for instance. It
// ends the stream once no watch is left: others close their half only, and would have thousands of
// streams open (jetcd).
class WatchStreamHandler : public CallHandler {
 public:
  WatchStreamHandler(WatchHub* hub, CallGuard* guard, WatchRequests::Note note,
                     WatchRequests::Count count, const std::shared_ptr<Call>& call)
      : hub_(hub),
        stream_(hub->OpenStream(call, call->Metadata("hasleader") == "true")),
        requests_(std::make_shared<WatchRequests>(hub, guard, std::move(note), call, stream_,
                                                  std::move(count))) {}

  // The call may have ended in a way that no event reported.
  ~WatchStreamHandler() override { Close(absl::CancelledError()); }

  void OnMessage(std::string_view message) override {
    auto request = std::make_unique<etcdserverpb::WatchRequest>();
    const absl::Status fault = ParseStreamMessage(message, request.get());
    if (!fault.ok()) return Close(fault);
    requests_->Take(std::move(request));
  }

  void OnHalfClose() override { requests_->TakeEnd(); }
  void OnCancel() override { Close(absl::CancelledError("etcdserver: watch canceled")); }

 private:
  void Close(const absl::Status& status) {
    if (std::exchange(closed_, true)) return;
    hub_->CloseStream(stream_, status);
  }

  WatchHub* const hub_;
  const WatchStreamId stream_;
  const std::shared_ptr<WatchRequests> requests_;
  bool closed_ = false;
};

// Takes the place of a stream that was not admitted.
class RefusedStream : public CallHandler {
 public:
  void OnMessage(std::string_view /*message*/) override {}
};

}  // namespace

WatchService::WatchService(WatchHub* hub, std::function<absl::Status(const Call&)> admit,
                           CallGuard* guard, WatchRequests::Note note, WatchRequests::Count count)
    : hub_(hub),
      admit_(std::move(admit)),
      guard_(guard),
      note_(std::move(note)),
      count_(std::move(count)) {}

Method WatchService::WatchMethod() {
  Method method;
  method.path = "/etcdserverpb.Watch/Watch";
  method.kind = MethodKind::kBidiStream;
  method.on_stream = [this](const std::shared_ptr<Call>& call) -> std::unique_ptr<CallHandler> {
    if (const absl::Status status = admit_ ? admit_(*call) : absl::OkStatus(); !status.ok()) {
      call->Finish(status);
      return std::make_unique<RefusedStream>();
    }
    return std::make_unique<WatchStreamHandler>(hub_, guard_, note_, count_, call);
  };
  return method;
}

}  // namespace stele::server
