// The head and the body of an HTTP/1.1 request.
#include <string>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/raft/check.h"
#include "src/server/front/http1_body.h"
#include "src/server/front/http1_parser.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

constexpr std::size_t kHeadBytesMax = 2048;

// What a proxy before us may read differently must not be in a head that we accept.
void CheckHasNoHiddenLine(std::string_view head) {
  for (std::size_t i = 0; i < head.size(); ++i) {
    if (head[i] == '\r') {
      ++i;
      STELE_CHECK(i < head.size() && head[i] == '\n');
      continue;
    }
    STELE_CHECK(head[i] == '\t' || static_cast<unsigned char>(head[i]) >= ' ');
  }
}

// The head as it was understood, written anew.
std::string Written(const Http1Head& parsed) {
  const RequestHead& head = parsed.head;
  std::string text = absl::StrCat(head.method, " ", head.path,
                                  parsed.chunks_answers ? " HTTP/1.1\r\n" : " HTTP/1.0\r\n");
  const auto add = [&text](std::string_view name, std::string_view value) {
    absl::StrAppend(&text, ToAbsl(name), ": ", ToAbsl(value), "\r\n");
  };
  add("host", head.authority);
  add("content-type", head.content_type);
  add("grpc-timeout", head.grpc_timeout);
  add("grpc-encoding", head.grpc_encoding);
  std::string_view fields = head.fields;
  while (!fields.empty()) {
    const std::string_view name = fields.substr(0, fields.find('\0'));
    fields.remove_prefix(name.size() + 1);
    const std::string_view value = fields.substr(0, fields.find('\0'));
    fields.remove_prefix(value.size() + 1);
    add(name, value);
  }
  return text + "\r\n";
}

void CheckSame(const Http1Head& a, const Http1Head& b) {
  STELE_CHECK(a.head.method == b.head.method && a.head.path == b.head.path);
  STELE_CHECK(a.head.authority == b.head.authority && a.head.fields == b.head.fields);
  STELE_CHECK(a.head.content_type == b.head.content_type);
  STELE_CHECK(a.head.grpc_timeout == b.head.grpc_timeout);
  STELE_CHECK(a.content_length == b.content_length && a.chunked == b.chunked);
  STELE_CHECK(a.keep_alive == b.keep_alive && a.expects_continue == b.expects_continue);
}

struct ReadBody {
  explicit ReadBody(const Http1Head& head) { body.Begin(head.content_length, head.chunked); }

  void Read(std::string_view bytes, std::uint8_t cut) {
    fuzz::InPieces(bytes, cut, [this](std::string_view piece) {
      taken += body.Feed(piece, [this](std::string_view part) {
        delivered += part;
        return true;
      });
      return !body.done() && !body.failed();
    });
  }

  Http1Body body;
  std::string delivered;
  std::size_t taken = 0;
};

void CheckBody(const Http1Head& head, std::string_view bytes, std::uint8_t cut) {
  ReadBody whole(head);
  whole.Read(bytes, 0);
  ReadBody in_pieces(head);
  in_pieces.Read(bytes, cut);
  STELE_CHECK(whole.body.done() == in_pieces.body.done());
  STELE_CHECK(whole.body.failed() == in_pieces.body.failed());
  STELE_CHECK(whole.delivered == in_pieces.delivered && whole.taken == in_pieces.taken);
  STELE_CHECK(whole.delivered.size() == whole.body.delivered());
  const bool sized = !head.chunked && whole.body.done();
  STELE_CHECK(!sized || whole.delivered.size() == head.content_length);
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  const std::string_view bytes = in.rest();
  Http1Head head;
  const Http1Parse parse = ParseHttp1Head(bytes, kHeadBytesMax, &head);

  // As it arrives: the first verdict is the one on the whole.
  std::size_t arrived = 0;
  fuzz::InPieces(bytes, cut, [&](std::string_view piece) {
    arrived += piece.size();
    Http1Head early;
    const Http1Parse so_far = ParseHttp1Head(bytes.substr(0, arrived), kHeadBytesMax, &early);
    if (so_far.outcome == Http1Parse::Outcome::kIncomplete) return true;
    STELE_CHECK(so_far.outcome == parse.outcome && so_far.bytes == parse.bytes);
    STELE_CHECK(so_far.http_status == parse.http_status);
    return false;
  });

  if (parse.outcome != Http1Parse::Outcome::kComplete) return;
  STELE_CHECK(parse.bytes <= kHeadBytesMax + 4 && parse.bytes <= bytes.size());
  CheckHasNoHiddenLine(bytes.substr(0, parse.bytes));
  Http1Head again;
  const std::string written = Written(head);
  const Http1Parse second = ParseHttp1Head(written, 2 * written.size(), &again);
  STELE_CHECK(second.outcome == Http1Parse::Outcome::kComplete && second.bytes == written.size());
  CheckSame(head, again);
  CheckBody(head, bytes.substr(parse.bytes), cut);
}

const fuzz::Registration kTarget("http1", Run);

}  // namespace
}  // namespace stele::server
