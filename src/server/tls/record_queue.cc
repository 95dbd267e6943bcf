#include "src/server/tls/record_queue.h"

#include <sys/uio.h>

namespace stele::server {

namespace {

// Idle connections keep no buffer, and busy ones allocate none: each thread lends its own.
std::string& SpareBuffer() {
  static thread_local std::string spare;
  return spare;
}

}  // namespace

void RecordQueue::Reserve(std::size_t bytes) {
  // A small write that blocks must not hold a large buffer.
  if (bytes > SpareBuffer().capacity() / 2) bytes_.swap(SpareBuffer());
  bytes_.reserve(bytes);
}

ByteStream::Transfer RecordQueue::WriteTo(ByteStream* stream) {
  // An alert that OpenSSL appended on its own leaves with the record before it.
  if (!records_.empty()) records_.back().end = bytes_.size();
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  while (written_ < bytes_.size() && outcome == ByteStream::Outcome::kDone) {
    const iovec piece{bytes_.data() + written_, bytes_.size() - written_};
    const ByteStream::Transfer transfer = stream->Write({&piece, 1});
    outcome = transfer.outcome;
    written_ += transfer.bytes;
  }
  std::size_t plain_bytes = 0;
  auto record = records_.begin();
  for (; record != records_.end() && record->end <= written_; ++record) {
    plain_bytes += record->plain_bytes;
  }
  records_.erase(records_.begin(), record);
  if (written_ == bytes_.size()) {
    bytes_.clear();
    if (bytes_.capacity() > SpareBuffer().capacity()) bytes_.swap(SpareBuffer());
    std::string().swap(bytes_);
    written_ = 0;
  }
  return {plain_bytes > 0 ? ByteStream::Outcome::kDone : outcome, plain_bytes};
}

}  // namespace stele::server
