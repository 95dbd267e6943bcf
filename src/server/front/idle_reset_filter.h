// gRPC's C core sends RST_STREAM without HEADERS if a call is cancelled while it is being opened.
// etcd ignores such a frame, but nghttp2 ends the connection with all its calls, and has no option
// against that. This filter gives the frame an unassigned type, which nghttp2 ignores.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "nghttp2/nghttp2.h"

namespace stele::server {

class IdleResetFilter {
 public:
  // Passes the next `bytes` of a client's connection on to `sink`, usually in one piece. An
  // incomplete frame header is held back. Returns false as soon as `sink` does.
  template <class Sink>
  bool Pass(std::string_view bytes, const Sink& sink) {
    std::size_t at = 0;  // the bytes before it are unchanged and not yet passed on
    while (payload_left_ < bytes.size() - at) {
      at += payload_left_;
      payload_left_ = 0;
      const std::size_t taken = bytes.copy(header_.data() + held_, header_.size() - held_, at);
      held_ = (held_ + taken) % header_.size();
      const bool is_changed = held_ == 0 && ReadHeader();
      if (taken == header_.size() && !is_changed) {
        at += taken;
        continue;
      }
      if (at > 0 && !sink(bytes.substr(0, at))) return false;
      if (held_ == 0 && !sink(std::string_view(header_.data(), header_.size()))) return false;
      bytes.remove_prefix(at + taken);
      at = 0;
    }
    payload_left_ -= bytes.size() - at;
    return bytes.empty() || sink(bytes);
  }

 private:
  static constexpr std::size_t kTypeAt = 3;
  static constexpr char kUnassignedType = 0x7f;

  std::uint32_t NumberAt(std::size_t begin, std::size_t end) const {
    std::uint32_t number = 0;
    for (; begin < end; ++begin) number = number << 8U | static_cast<unsigned char>(header_[begin]);
    return number;
  }

  // Returns whether it has changed the header.
  bool ReadHeader() {
    payload_left_ = NumberAt(0, kTypeAt);
    const std::uint32_t stream = NumberAt(5, header_.size()) & 0x7fffffffU;
    if (header_[kTypeAt] == NGHTTP2_HEADERS) newest_stream_ = std::max(newest_stream_, stream);
    if (header_[kTypeAt] != NGHTTP2_RST_STREAM || stream <= newest_stream_) return false;
    header_[kTypeAt] = kUnassignedType;
    return true;
  }

  std::size_t payload_left_ = NGHTTP2_CLIENT_MAGIC_LEN;
  std::array<char, 9> header_{};
  std::size_t held_ = 0;  // bytes of `header_`
  std::uint32_t newest_stream_ = 0;
};

}  // namespace stele::server
