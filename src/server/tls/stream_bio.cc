#include "src/server/tls/stream_bio.h"

#include <sys/uio.h>

#include <array>
#include <string_view>
#include <utility>

#include "src/raft/check.h"

namespace stele::server {
namespace {

StreamBioState* StateOf(BIO* bio) { return static_cast<StreamBioState*>(BIO_get_data(bio)); }

// OpenSSL's answer for what the stream did: 1 for progress, else 0 with the reason noted.
int Report(BIO* bio, ByteStream::Outcome outcome, int retry_flag) {
  StreamBioState* state = StateOf(bio);
  BIO_clear_retry_flags(bio);
  switch (outcome) {
    case ByteStream::Outcome::kDone:
      return 1;
    case ByteStream::Outcome::kWouldBlock:
      BIO_set_flags(bio, retry_flag | BIO_FLAGS_SHOULD_RETRY);
      return 0;
    case ByteStream::Outcome::kEnd:
      state->ended = true;
      return 0;
    case ByteStream::Outcome::kError:
    case ByteStream::Outcome::kRefused:
      state->broken = true;
      return 0;
  }
  STELE_CHECK(false);
}

int Read(BIO* bio, char* buffer, std::size_t size, std::size_t* count) {
  if (std::string& gathered = StateOf(bio)->gathered; !gathered.empty()) {
    *count = gathered.copy(buffer, size);
    gathered.erase(0, *count).shrink_to_fit();
    return Report(bio, ByteStream::Outcome::kDone, BIO_FLAGS_READ);
  }
  StreamBioState* const state = StateOf(bio);
  const ByteStream::Transfer transfer = std::exchange(state->drained, false)
                                            ? ByteStream::Transfer{ByteStream::Outcome::kWouldBlock}
                                            : state->stream->Read({buffer, size});
  *count = transfer.bytes;
  if (transfer.bytes > 0) {
    state->got_bytes = true;
    state->drained = state->skips_empty_reads && transfer.bytes < size;
  }
  return Report(bio, transfer.outcome, BIO_FLAGS_READ);
}

int Write(BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
  if (StreamBioState* const state = StateOf(bio); state->queues || !state->queue.empty()) {
    state->queue.Append({bytes, size});
    *count = size;
    return Report(bio, ByteStream::Outcome::kDone, BIO_FLAGS_WRITE);
  }
  const iovec piece{const_cast<char*>(bytes), size};  // only read
  const ByteStream::Transfer transfer = StateOf(bio)->stream->Write({&piece, 1});
  *count = transfer.bytes;
  return Report(bio, transfer.outcome, BIO_FLAGS_WRITE);
}

long Control(BIO* bio, int command, long /*number*/, void* /*pointer*/) {
  if (command == BIO_CTRL_FLUSH) return 1;
  if (command == BIO_CTRL_EOF) return StateOf(bio)->ended ? 1 : 0;
  return 0;
}

const BIO_METHOD* Table() {
  static const BIO_METHOD* const table = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "byte stream");
    STELE_CHECK(made != nullptr);
    BIO_meth_set_read_ex(made, Read);
    BIO_meth_set_write_ex(made, Write);
    BIO_meth_set_ctrl(made, Control);
    return made;
  }();
  return table;
}

// A record begins with its type, two bytes of version and two of length (RFC 8446, 5.1).
bool IsPartOfHandshakeRecord(std::string_view bytes) {
  if (bytes.size() < SSL3_RT_HEADER_LENGTH) return true;
  const std::size_t length = std::size_t{static_cast<unsigned char>(bytes[3])} << 8U |
                             static_cast<unsigned char>(bytes[4]);
  return bytes[0] == SSL3_RT_HANDSHAKE && length <= SSL3_RT_MAX_PLAIN_LENGTH &&
         bytes.size() < SSL3_RT_HEADER_LENGTH + length;
}

}  // namespace

bool GatherFirstRecord(StreamBioState* state) {
  std::array<char, 2048> buffer{};
  while (IsPartOfHandshakeRecord(state->gathered)) {
    const ByteStream::Transfer transfer = state->stream->Read(buffer);
    if (transfer.outcome == ByteStream::Outcome::kWouldBlock) return false;
    // A socket tells of an error once, and of its end after that.
    if (transfer.outcome == ByteStream::Outcome::kError) state->broken = true;
    if (transfer.outcome != ByteStream::Outcome::kDone) break;
    state->got_bytes = true;
    state->gathered.append(buffer.data(), transfer.bytes);
  }
  return true;
}

BioPtr MakeStreamBio(StreamBioState* state) {
  BioPtr bio(BIO_new(Table()));
  if (bio == nullptr) return nullptr;
  BIO_set_data(bio.get(), state);
  BIO_set_init(bio.get(), 1);
  return bio;
}

}  // namespace stele::server
