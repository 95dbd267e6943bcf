// HTTP/2 and gRPC on it, as servers hear them: well-framed, in whatever pieces.
#include "src/raft/check.h"
#include "src/server/front/http2_session.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/http2_frames.h"
#include "tests/fuzz/scripted_stream.h"
#include "tests/fuzz/wire_service.h"

namespace stele::server {
namespace {

class QuietHost final : public ConnectionHost {
 public:
  void Wake() override {}
  const std::shared_ptr<const PeerFacts>& peer() const override { return peer_; }

 private:
  const std::shared_ptr<const PeerFacts> peer_ = std::make_shared<const PeerFacts>();
};

struct Talk {
  std::string heard;     // by the service
  std::string answered;  // on the wire
  bool has_deadline = false;
  // nghttp2 has ended it at once: it counts a CONTINUATION anew for every piece of its head.
  bool was_cut_off = false;
};

// With `answers_between` answers leave after every piece, else only behind the last one.
Talk Hold(std::string_view wire, std::uint8_t cut, bool answers_between) {
  const std::shared_ptr<fuzz::WireWorld> world = fuzz::WireWorld::Get();
  fuzz::Wire out;
  fuzz::ScriptedStream socket(&out);
  OutputBuffer buffer;
  QuietHost host;
  bool was_cut_off = false;
  {
    Http2Session session(&host, &world->state);
    bool alive = true;
    const auto answer = [&] {
      session.OnReadEnd();
      world->RunTasks();
      alive = session.Produce(&buffer) && alive;
      (void)buffer.WriteTo(&socket);
    };
    fuzz::InPieces(wire, cut, [&](std::string_view piece) {
      was_cut_off = !session.Receive(piece);
      alive = alive && !was_cut_off;
      if (answers_between) answer();
      return alive;
    });
    answer();
    answer();
  }
  world->RunTasks();
  STELE_CHECK(world->service.streams_alive == 0);
  STELE_CHECK(world->state.partial_request_bytes.own() == 0);
  return {std::move(world->service.heard), std::move(out.written), world->service.has_deadline,
          was_cut_off};
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  std::string wire(fuzz::kClientPreface);
  wire += fuzz::kEmptySettings;
  const std::string frames = fuzz::FramesOf(in.rest());
  wire += frames;

  const Talk whole = Hold(wire, 0, /*answers_between=*/false);
  const Talk in_pieces = Hold(wire, cut, /*answers_between=*/false);
  const bool depends_on_time =
      whole.has_deadline || in_pieces.has_deadline || fuzz::SaysGoodbye(frames);
  STELE_CHECK(depends_on_time || whole.heard == in_pieces.heard);
  STELE_CHECK(depends_on_time || in_pieces.was_cut_off || whole.answered == in_pieces.answered);
  Hold(wire, cut, /*answers_between=*/true);
}

const fuzz::Registration kTarget("http2", Run);

}  // namespace
}  // namespace stele::server
