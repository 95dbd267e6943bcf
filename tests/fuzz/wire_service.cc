#include "tests/fuzz/wire_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"

namespace stele::fuzz {
namespace {

using server::Call;
using server::MethodKind;

server::FrontOptions SmallLimits() {
  server::FrontOptions options;
  options.max_concurrent_streams = 8;
  options.max_silent_calls = 1;
  options.max_header_list_bytes = 1024;
  options.max_receive_message_bytes = 512;
  options.max_http_body_bytes = 256;
  options.control_frame_burst = 64;
  options.stream_reset_burst = 8;
  return options;
}

}  // namespace

class WireService::Echo final : public server::CallHandler {
 public:
  Echo(WireService* service, std::shared_ptr<Call> call)
      : service_(service), call_(std::move(call)) {
    ++service_->streams_alive;
  }
  ~Echo() override { --service_->streams_alive; }
  void OnMessage(std::string_view message) override {
    absl::StrAppend(&service_->heard, "message ", server::ToAbsl(message), "\n");
    call_->Write(std::string(message));
  }
  void OnHalfClose() override {
    service_->heard += "half-close\n";
    call_->Finish(absl::OkStatus());
  }
  void OnCancel() override { service_->heard += "cancel\n"; }

 private:
  WireService* const service_;
  const std::shared_ptr<Call> call_;
};

WireService::WireService() {
  Add("/w/Unary", MethodKind::kUnary,
      [](Call& call, std::string_view request) { call.Reply(std::string(request)); });
  Add("/w/Silent", MethodKind::kUnary, [](Call& /*call*/, std::string_view /*request*/) {});
  Add("/w/Many", MethodKind::kServerStream, [](Call& call, std::string_view request) {
    for (std::size_t i = 0; i < request.size() % 8; ++i) call.Write(std::string(request));
    call.Finish(absl::NotFoundError("no more"));
  });
  server::Method& stream = methods_["/w/Stream"];
  stream.path = "/w/Stream";
  stream.kind = MethodKind::kBidiStream;
  stream.on_stream = [this](std::shared_ptr<Call> call) {
    has_deadline = has_deadline || call->deadline() != absl::InfiniteFuture();
    heard += "stream\n";
    return std::make_unique<Echo>(this, std::move(call));
  };
}

void WireService::Add(const std::string& path, MethodKind kind,
                      void (*answer)(Call&, std::string_view)) {
  server::Method& method = methods_[path];
  method.path = path;
  method.kind = kind;
  method.on_request = [this, path, answer](const std::shared_ptr<Call>& call,
                                           std::string_view request) {
    has_deadline = has_deadline || call->deadline() != absl::InfiniteFuture();
    absl::StrAppend(&heard, path, " ", server::ToAbsl(request), " ",
                    call->Metadata("x-bin").value_or("-"), "\n");
    answer(*call, request);
  };
}

const server::Method* WireService::Find(std::string_view path) const {
  const auto found = methods_.find(path);
  return found == methods_.end() ? nullptr : &found->second;
}

void WireService::Handle(const server::HttpRequest& request, server::HttpRespond respond) {
  absl::StrAppend(&heard, request.method, " ", request.path, " ", request.query, "\n");
  server::HttpResponse response;
  response.status = request.path == "/health" ? 200 : 404;
  response.body = request.query;
  respond(std::move(response));
}

WireWorld::WireWorld()
    : options(SmallLimits()), loop("fuzz"), state{options, service, service, loop} {
  loop.mailbox()->BindThread();
}

std::shared_ptr<WireWorld> WireWorld::Get() {
  // What asks for the end of a pass stays in the loop's list, as no pass ever runs: from time to
  // time there is a new one.
  constexpr int kUsesMax = 4096;
  static std::shared_ptr<WireWorld> world;
  static int uses = 0;
  if (uses++ % kUsesMax == 0) world = std::make_shared<WireWorld>();
  world->service.heard.clear();
  world->service.has_deadline = false;
  return world;
}

void WireWorld::RunTasks() {
  std::vector<server::EventLoop::Task> tasks;
  for (loop.mailbox()->TakeAll(&tasks); !tasks.empty(); loop.mailbox()->TakeAll(&tasks)) {
    for (server::EventLoop::Task& task : tasks) task();
    tasks.clear();
  }
}

}  // namespace stele::fuzz
