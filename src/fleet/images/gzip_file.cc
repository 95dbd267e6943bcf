#include "src/fleet/images/gzip_file.h"

#include <zlib.h>

#include <memory>
#include <string>

#include "src/base/status_macros.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

constexpr unsigned kGzipPiece = 256U << 10U;

}  // namespace

absl::Status ReadUnpacked(const std::filesystem::path& path, const OnBytes& on_bytes) {
  const std::unique_ptr<gzFile_s, decltype(&gzclose)> file(gzopen(path.c_str(), "rbe"), gzclose);
  if (file == nullptr) return SystemError("cannot read " + path.string());
  gzbuffer(file.get(), kGzipPiece);
  std::string piece(kGzipPiece, '\0');
  for (int size = 0; (size = gzread(file.get(), piece.data(), kGzipPiece)) > 0;) {
    STELE_TRY(on_bytes({piece.data(), static_cast<size_t>(size)}));
  }
  int error = Z_OK;
  const std::string reason = gzerror(file.get(), &error);
  return error == Z_OK ? absl::OkStatus() : absl::DataLossError(reason);
}

absl::Status ReadPacked(const std::filesystem::path& path, const OnBytes& on_bytes,
                        const std::function<void(size_t)>& on_read) {
  constexpr int kGzipWindow = 16 + MAX_WBITS;
  z_stream stream = {};
  if (deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY) != Z_OK) {
    return absl::ResourceExhaustedError("no memory for compression");
  }
  const std::unique_ptr<z_stream, decltype(&deflateEnd)> ending(&stream, deflateEnd);
  std::string input;
  std::string output(kGzipPiece, '\0');
  const auto pack = [&](std::string_view bytes) {
    input = bytes;
    on_read(bytes.size());
    stream.next_in = reinterpret_cast<Bytef*>(input.data());
    stream.avail_in = static_cast<uInt>(input.size());
    absl::Status status;
    do {
      stream.next_out = reinterpret_cast<Bytef*>(output.data());
      stream.avail_out = kGzipPiece;
      deflate(&stream, bytes.empty() ? Z_FINISH : Z_NO_FLUSH);
      status = on_bytes({output.data(), kGzipPiece - stream.avail_out});
    } while (status.ok() && stream.avail_out == 0);
    return status;
  };
  STELE_TRY(ReadUnpacked(path, pack));
  return pack("");
}

}  // namespace stele::fleet
