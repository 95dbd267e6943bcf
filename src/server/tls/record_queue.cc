#include "src/server/tls/record_queue.h"

#include <sys/uio.h>

namespace stele::server {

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
    std::string().swap(bytes_);  // idle connections keep no buffer
    written_ = 0;
  }
  return {plain_bytes > 0 ? ByteStream::Outcome::kDone : outcome, plain_bytes};
}

}  // namespace stele::server
