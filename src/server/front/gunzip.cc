#include "src/server/front/gunzip.h"

#include <libdeflate.h>

#include <algorithm>
#include <memory>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "src/raft/check.h"

namespace stele::server {
namespace {

// Two bits stand for 258 bytes at most (RFC 1951, 3.2.5).
constexpr std::size_t kRatioMax = 1032;

}  // namespace

// Not by zlib: this runs on a loop, and zlib takes 7 ms for the 2 MiB that 2 KiB may stand for.
absl::StatusOr<std::string> Gunzip(std::string_view bytes, std::size_t content_bytes_max) {
  libdeflate_decompressor* const decompressor = libdeflate_alloc_decompressor();
  STELE_CHECK(decompressor != nullptr);
  const absl::Cleanup end = [&] { libdeflate_free_decompressor(decompressor); };
  const std::size_t room = std::min(content_bytes_max, bytes.size() * kRatioMax);
  const auto content = std::make_unique_for_overwrite<char[]>(room);  // touched as far as needed
  std::size_t size = 0;
  do {  // what follows the end is another one, and belongs to it
    std::size_t taken = 0;
    std::size_t made = 0;
    const libdeflate_result result = libdeflate_gzip_decompress_ex(
        decompressor, bytes.data(), bytes.size(), content.get() + size, room - size, &taken, &made);
    if (result == LIBDEFLATE_INSUFFICIENT_SPACE && room == content_bytes_max) {
      return absl::ResourceExhaustedError(
          absl::StrCat("grpc: received message after decompression larger than max (", room + 1,
                       " vs. ", room, ")"));
    }
    if (result != LIBDEFLATE_SUCCESS) {
      return absl::InternalError("grpc: failed to decompress the received message: invalid gzip");
    }
    bytes.remove_prefix(taken);
    size += made;
  } while (!bytes.empty());
  return std::string(content.get(), size);
}

}  // namespace stele::server
