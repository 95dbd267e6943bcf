// What another member answers, or whoever stands at its address: the client side of HTTP/2 and
// gRPC.
#include <sys/epoll.h>

#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/raft/check.h"
#include "src/server/front/grpc_client_connection.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/http2_frames.h"
#include "tests/fuzz/scripted_stream.h"
#include "tests/fuzz/wire_service.h"

namespace stele::server {
namespace {

constexpr std::size_t kMessageBytesMax = 64;

class CallRecord final : public GrpcClientStream::Events {
 public:
  void OnMessage(std::string_view message) override {
    STELE_CHECK(ends == 0 && message.size() <= kMessageBytesMax);
    absl::StrAppend(&heard, "message ", ToAbsl(message), "\n");
  }
  void OnEnd(const absl::Status& status) override {
    ++ends;
    absl::StrAppend(&heard, "end ", status.ToString(), "\n");
  }

  std::string heard;
  int ends = 0;
};

class QuietOwner final : public GrpcClientConnection::Owner {
 public:
  void OnConnected() override {}
  void OnConnectionLost(const absl::Status& /*reason*/) override { ++losses; }
  int losses = 0;
};

GrpcClientOptions SmallLimits() {
  GrpcClientOptions options;
  options.address = "10.0.0.2:2380";
  options.max_receive_message_bytes = kMessageBytesMax;
  options.keepalive_interval = absl::Hours(1);
  return options;
}

// Two calls on one connection, and what they hear.
std::string Call(const std::string& answer, std::uint8_t cut) {
  const std::shared_ptr<fuzz::WireWorld> world = fuzz::WireWorld::Get();
  fuzz::Wire wire;
  QuietOwner owner;
  CallRecord calls[2];
  {
    GrpcClientConnection connection(&world->loop, SmallLimits(), &owner);
    connection.ConnectOver(std::make_unique<fuzz::ScriptedStream>(&wire));
    wire.arriving = fuzz::kEmptySettings;
    connection.OnFdEvents(EPOLLIN | EPOLLOUT);
    STELE_CHECK(connection.connected());
    for (CallRecord& call : calls) {
      const auto stream = connection.Open("/p/Ask", {}, absl::InfiniteDuration(), &call);
      STELE_CHECK(stream != nullptr && stream->Write("question"));
      stream->HalfClose();
    }
    connection.OnPassEnd();
    fuzz::InPieces(answer, cut, [&](std::string_view piece) {
      wire.arriving = piece;
      connection.OnFdEvents(EPOLLIN);
      return owner.losses == 0;
    });
    connection.OnPassEnd();
    world->RunTasks();
  }
  // Every call has one end, whatever was answered.
  STELE_CHECK(owner.losses <= 1 && calls[0].ends == 1 && calls[1].ends == 1);
  return calls[0].heard + calls[1].heard;
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  const std::string answer = fuzz::FramesOf(in.rest());
  const std::string in_pieces = Call(answer, cut);
  // nghttp2 counts a CONTINUATION anew for every piece of its head.
  STELE_CHECK(in_pieces == Call(answer, 0) || absl::StrContains(in_pieces, "CONTINUATION"));
}

const fuzz::Registration kTarget("grpc_client", Run);

}  // namespace
}  // namespace stele::server
