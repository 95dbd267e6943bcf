// Calls that come as JSON over HTTP: path, fields and body of a request, up to its answer.
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "nlohmann/json.hpp"
#include "src/base/absl_view.h"
#include "src/raft/check.h"
#include "src/server/gateway/gateway_paths.h"
#include "src/server/gateway/json_gateway.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/wire_service.h"

namespace stele::server {
namespace {

constexpr std::size_t kMessageBytesMax = 256;

// Answers every message with one without fields.
class EmptyAnswers final : public CallHandler {
 public:
  explicit EmptyAnswers(std::shared_ptr<Call> call) : call_(std::move(call)) {}
  void OnMessage(std::string_view message) override {
    STELE_CHECK(message.size() <= kMessageBytesMax);
    call_->Write(std::string());
  }
  void OnHalfClose() override { call_->Finish(absl::OkStatus()); }

 private:
  const std::shared_ptr<Call> call_;
};

std::vector<GatewayPath> AllPaths() {
  std::vector<GatewayPath> paths(GatewayPaths().begin(), GatewayPaths().end());
  paths.insert(paths.end(), SteleGatewayPaths().begin(), SteleGatewayPaths().end());
  return paths;
}

class EveryMethod final : public MethodTable {
 public:
  EveryMethod() {
    for (const GatewayPath& path : AllPaths()) {
      // "etcdserverpb.KV.Range" is called as "/etcdserverpb.KV/Range".
      std::string name = absl::StrCat("/", ToAbsl(path.method));
      name[name.rfind('.')] = '/';
      Method& method = methods_[name];
      method.path = name;
      method.on_request = [](const std::shared_ptr<Call>& call, std::string_view request) {
        STELE_CHECK(request.size() <= kMessageBytesMax);
        call->Reply("");
      };
      const bool is_stream = name.ends_with("/Watch") || name.ends_with("/LeaseKeepAlive");
      if (!is_stream) continue;
      method.kind = MethodKind::kBidiStream;
      method.on_stream = [](std::shared_ptr<Call> call) {
        return std::make_unique<EmptyAnswers>(std::move(call));
      };
    }
  }
  const Method* Find(std::string_view path) const override {
    const auto found = methods_.find(path);
    return found == methods_.end() ? nullptr : &found->second;
  }
  bool HasService(std::string_view /*service*/) const override { return true; }

 private:
  std::map<std::string, Method, std::less<>> methods_;
};

class Answer final : public HttpResponder {
 public:
  // An answer of as many objects as there were messages may be empty.
  explicit Answer(bool is_stream) : is_stream_(is_stream) {}

  void OnHttpResponse(HttpResponse response) override {
    STELE_CHECK(!ended_);
    ended_ = true;
    STELE_CHECK((is_stream_ && response.body.empty()) ||
                !nlohmann::json::parse(response.body, nullptr, false).is_discarded());
    absl::StrAppend(&text_, response.status, " ", response.body);
  }
  std::size_t BeginPieces(HttpResponse head) override {
    STELE_CHECK(!ended_);
    absl::StrAppend(&text_, head.status, "\n");
    return 0;
  }
  std::size_t SendPiece(std::string piece) override {
    STELE_CHECK(!ended_);
    text_ += piece;
    return piece.size();
  }
  void EndPieces() override {
    STELE_CHECK(!ended_);
    ended_ = true;
    text_ += "end";
  }
  const std::string& text() const { return text_; }

 private:
  const bool is_stream_;
  std::string text_;
  bool ended_ = false;
};

JsonGateway& Gateway() {
  static const EveryMethod methods;
  static JsonGateway gateway(
      {.max_message_bytes = kMessageBytesMax, .in_background = nullptr, .memory = nullptr},
      &methods);
  return gateway;
}

std::string Ask(const RequestHead& head, std::string_view body, std::uint8_t cut) {
  const std::shared_ptr<fuzz::WireWorld> world = fuzz::WireWorld::Get();
  const std::string path = head.path.substr(0, head.path.find('?'));
  Answer answer(path.ends_with("/watch") || path.ends_with("/keepalive"));
  HttpResponse refusal;
  const auto peer = std::make_shared<const PeerFacts>();
  const auto exchange = Gateway().Open(head, peer, &world->loop, &answer, &refusal);
  if (exchange == nullptr) return absl::StrCat(refusal.status, " ", refusal.body);
  exchange->Begin();
  fuzz::InPieces(body, cut, [&](std::string_view piece) {
    exchange->OnBody(piece);
    STELE_CHECK(exchange->buffered_bytes() <= 8 * kMessageBytesMax);
    return true;
  });
  exchange->OnBodyEnd();
  world->RunTasks();
  exchange->OnGone();
  world->RunTasks();
  return answer.text();
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  static const std::vector<GatewayPath> paths = AllPaths();
  const std::uint8_t path = in.TakeByte();
  RequestHead head;
  head.Add(":method", "POST");
  // Some have a path that is none of ours.
  const std::string_view other = in.TakeCounted();
  head.Add(":path", other.empty() ? paths[path % paths.size()].http : "/v3/" + std::string(other));
  head.Add("grpc-metadata-x", "y");
  const std::string whole = Ask(head, in.rest(), 0);
  STELE_CHECK(whole == Ask(head, in.rest(), cut));
}

const fuzz::Registration kTarget("gateway", Run);

}  // namespace
}  // namespace stele::server
