// Messages inside a gRPC stream, and the values of its header fields.
#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/raft/check.h"
#include "src/server/front/grpc_framing.h"
#include "src/server/front/grpc_headers.h"
#include "src/server/front/request_head.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

constexpr std::size_t kMessageBytesMax = 1000;

std::string Read(std::string_view bytes, std::uint8_t cut, bool takes_gzip) {
  GrpcMessageReader reader;
  reader.Reset(kMessageBytesMax, takes_gzip);
  std::string messages;
  std::size_t fed = 0;
  fuzz::InPieces(bytes, cut, [&](std::string_view piece) {
    fed += piece.size();
    const absl::Status status =
        reader.Feed(piece, [&](std::string_view message, std::string* buffer) {
          STELE_CHECK(message.size() <= kMessageBytesMax);
          STELE_CHECK(buffer == nullptr || *buffer == message);
          absl::StrAppend(&messages, message.size(), ":", ToAbsl(message));
          return true;
        });
    STELE_CHECK(reader.buffered_bytes() <= std::min(fed, kMessageBytesMax));
    if (!status.ok()) messages += status.ToString();
    return status.ok();
  });
  return messages + (reader.partial() ? "..." : "");
}

void CheckHeaders(std::string_view value) {
  STELE_CHECK(PercentDecode(PercentEncode(value)) == value);
  STELE_CHECK(DecodeBinaryHeader(EncodeBinaryHeader(value)) == value);
  PercentDecode(value);
  if (const auto bytes = DecodeBinaryHeader(value)) {
    STELE_CHECK(DecodeBinaryHeader(EncodeBinaryHeader(*bytes)) == bytes);
  }
  if (const auto timeout = ParseGrpcTimeout(value)) {
    STELE_CHECK(*timeout >= absl::ZeroDuration());
    STELE_CHECK(ParseGrpcTimeout(FormatGrpcTimeout(*timeout)) <= timeout);
  }
  const absl::Status status = ParseGrpcStatus(value, value);
  STELE_CHECK(static_cast<int>(status.code()) >= 0 && static_cast<int>(status.code()) <= 16);
}

// Fields as a stream brings them: whatever is in one is found under its name only.
void CheckFields(fuzz::Input in) {
  RequestHead head;
  while (!in.empty()) {
    const std::string_view name = in.TakeCounted();
    head.Add(name, in.TakeCounted());
  }
  if (!head.IsWellFormed()) return;
  const auto zeros = std::ranges::count(head.fields, '\0');
  STELE_CHECK(zeros % 2 == 0);
  STELE_CHECK(!FindField(head.fields, "no such field"));
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const std::uint8_t cut = in.TakeByte();
  for (const bool takes_gzip : {false, true}) {
    STELE_CHECK(Read(in.rest(), 0, takes_gzip) == Read(in.rest(), cut, takes_gzip));
  }
  CheckHeaders(in.rest());
  CheckFields(in);
}

const fuzz::Registration kTarget("grpc", Run);

}  // namespace
}  // namespace stele::server
