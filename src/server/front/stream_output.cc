#include "src/server/front/stream_output.h"

#include <algorithm>
#include <utility>

#include "src/raft/check.h"

namespace stele::server {
namespace {

constexpr std::size_t kKeptParts = 8;

std::size_t OwnBytes(const OutputPart& part) { return sizeof(OutputPart) + part.owned.size(); }

OutputPart BodyPart(std::string body) {
  OutputPart part;
  if (body.size() >= kSharedBytesMin) {
    part.Share(std::make_shared<const std::string>(std::move(body)));
  } else {
    part.owned = std::move(body);
  }
  return part;
}

}  // namespace

OutputPart GrpcMessagePart(std::string message) {
  OutputPart part = BodyPart(std::move(message));
  part.prefix = GrpcPrefix(part.body().size());
  part.prefix_size = kGrpcPrefixBytes;
  return part;
}

void StreamOutput::Push(OutputPart part) {
  size_ += part.size();
  own_bytes_ += OwnBytes(part);
  parts_.push_back(std::move(part));
}

void StreamOutput::PushText(std::string text) {
  constexpr std::size_t kPartBytesMax = std::size_t{64} << 10U;
  if (text.size() > kPartBytesMax) {
    for (std::size_t at = 0; at < text.size(); at += kPartBytesMax) {
      Push(BodyPart(text.substr(at, kPartBytesMax)));
    }
  } else {
    Push(BodyPart(std::move(text)));
  }
}

std::size_t StreamOutput::message_left() {
  if (message_left_ == 0 && size_ > 0) {
    // Never cut: it is a part's prefix, or within what small messages share.
    const OutputPart& part = parts_[first_];
    const std::string_view prefix = part.prefix_size > 0
                                        ? std::string_view(part.prefix.data(), part.prefix_size)
                                        : part.body().substr(first_offset_, kGrpcPrefixBytes);
    message_left_ = kGrpcPrefixBytes + GrpcMessageBytes(prefix);
  }
  return std::min(message_left_, size_);
}

void StreamOutput::MoveTo(std::size_t bytes, OutputBuffer* output) {
  STELE_CHECK(bytes <= size_);
  size_ -= bytes;
  message_left_ -= std::min(message_left_, bytes);
  while (bytes > 0) {
    OutputPart& part = parts_[first_];
    const std::size_t taken = std::min(bytes, part.size() - first_offset_);
    std::size_t left = taken;
    if (first_offset_ < part.prefix_size) {
      const std::size_t from_prefix = std::min<std::size_t>(left, part.prefix_size - first_offset_);
      output->Append({part.prefix.data() + first_offset_, from_prefix});
      first_offset_ += from_prefix;
      left -= from_prefix;
    }
    if (left > 0) {
      const std::string_view body = part.body().substr(first_offset_ - part.prefix_size, left);
      if (part.owner != nullptr) {
        output->AppendShared(body, part.owner);
      } else {
        output->Append(body);
      }
      first_offset_ += left;
    }
    bytes -= taken;
    if (first_offset_ < part.size()) continue;
    own_bytes_ -= OwnBytes(part);
    part = OutputPart();
    first_offset_ = 0;
    ++first_;
  }
  if (first_ == parts_.size()) {
    parts_.clear();
    first_ = 0;
  } else if (first_ > kKeptParts && first_ * 2 > parts_.size()) {
    parts_.erase(parts_.begin(), parts_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }
}

void StreamOutput::DropAllBut(std::size_t bytes) {
  size_ = std::min(size_, bytes);
  if (size_ == 0) Clear();
}

void StreamOutput::Clear() {
  parts_.clear();
  if (parts_.capacity() > kKeptParts) parts_.shrink_to_fit();
  first_ = 0;
  first_offset_ = 0;
  size_ = 0;
  message_left_ = 0;
  own_bytes_ = 0;
}

}  // namespace stele::server
