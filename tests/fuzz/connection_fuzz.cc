// A whole connection of a client, from its first byte: HTTP/1.1 or HTTP/2, whichever it begins
// with, in pieces, before a socket that takes little.
#include <sys/epoll.h>

#include <memory>
#include <string>

#include "src/raft/check.h"
#include "src/server/front/server_connection.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/scripted_stream.h"
#include "tests/fuzz/wire_service.h"

namespace stele::server {
namespace {

class Conversation final : public ServerConnection::Owner {
 public:
  Conversation()
      : connection_(std::make_unique<ServerConnection>(
            this, &world_->state, std::make_unique<fuzz::ScriptedStream>(&wire_), "10.0.0.1:1")) {}

  void Arrives(std::string_view bytes) {
    wire_.arriving += bytes;
    Happens(EPOLLIN);
  }
  void Takes(std::size_t bytes) {
    wire_.takes = bytes;
    Happens(EPOLLOUT);
  }
  void Ends() {
    wire_.ended = true;
    Happens(EPOLLIN | EPOLLRDHUP);
  }
  void OnConnectionClosed(ServerConnection* /*connection*/) override { connection_.reset(); }

  // Nothing may be left of it.
  void CheckGone() {
    connection_.reset();
    world_->RunTasks();
    STELE_CHECK(world_->service.streams_alive == 0);
    STELE_CHECK(world_->state.partial_request_bytes.own() == 0);
  }
  const std::string& answers() const { return wire_.written; }

 private:
  void Happens(std::uint32_t events) {
    // A connection that has more to do than this is busy for nothing.
    constexpr int kPassesMax = 1000;
    if (connection_ != nullptr) connection_->OnFdEvents(events);
    int idle = 0;
    for (int passes = 0; connection_ != nullptr && idle < 2; ++passes) {
      STELE_CHECK(passes < kPassesMax);
      const std::size_t before = wire_.arriving.size() + wire_.written.size();
      world_->RunTasks();
      connection_->OnPassEnd();
      idle = wire_.arriving.size() + wire_.written.size() == before ? idle + 1 : 0;
    }
  }

  const std::shared_ptr<fuzz::WireWorld> world_ = fuzz::WireWorld::Get();
  fuzz::Wire wire_;
  std::unique_ptr<ServerConnection> connection_;
};

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  const std::uint8_t appetite = in.TakeByte();

  Conversation in_pieces;
  if (appetite > 0) in_pieces.Takes(appetite);
  fuzz::InPieces(in.rest(), cut, [&](std::string_view piece) {
    in_pieces.Arrives(piece);
    return true;
  });
  in_pieces.Takes(SIZE_MAX);
  in_pieces.Ends();
  in_pieces.CheckGone();

  if (!in_pieces.answers().starts_with("HTTP/1.1 ")) return;
  // What HTTP/1.1 answers does not depend on how the request came.
  Conversation whole;
  whole.Arrives(in.rest());
  whole.Ends();
  whole.CheckGone();
  STELE_CHECK(whole.answers() == in_pieces.answers());
}

const fuzz::Registration kTarget("connection", Run);

}  // namespace
}  // namespace stele::server
