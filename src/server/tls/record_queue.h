// Encrypted records on their way to the socket, so that one system call sends several of them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "src/server/front/byte_stream.h"

namespace stele::server {

class RecordQueue {
 public:
  bool empty() const { return bytes_.empty(); }
  // REQUIRES: empty()
  void Reserve(std::size_t bytes);
  void Append(std::string_view encrypted) { bytes_.append(encrypted); }
  // What was appended since the last call holds this much of the writer's plain text.
  void EndRecord(std::size_t plain_bytes) { records_.push_back({bytes_.size(), plain_bytes}); }

  // Writes as much as `stream` takes, and reports the plain text of the records that are now
  // written completely. The writer thus still has something to write while anything is queued.
  ByteStream::Transfer WriteTo(ByteStream* stream);

 private:
  struct Record {
    std::size_t end;  // in bytes_
    std::size_t plain_bytes;
  };

  std::string bytes_;
  std::size_t written_ = 0;
  std::vector<Record> records_;  // not yet reported
};

}  // namespace stele::server
