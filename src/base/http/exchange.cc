#include "src/base/http/exchange.h"

#include <httplib.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace stele::http {
namespace {

constexpr std::string_view kHeadEnd = "\r\n\r\n";

// httplib would copy the body once for each range, and compress it at the highest level.
std::string WithoutCostlyHeaders(const std::string& head) {
  std::string kept;
  for (const absl::string_view line : absl::StrSplit(head, '\n', absl::SkipEmpty())) {
    if (!absl::StartsWithIgnoreCase(line, "Range:") &&
        !absl::StartsWithIgnoreCase(line, "Accept-Encoding:")) {
      absl::StrAppend(&kept, line, "\n");
    }
  }
  return kept;
}

// What httplib sees of a connection: a head that is already in memory, and a limited number of
// bytes after it.
class RequestStream final : public httplib::Stream {
 public:
  RequestStream(Connection& connection, std::size_t byte_limit)
      : connection_(connection), bytes_left_(byte_limit) {}

  // ResourceExhausted if the head is longer than `limit`.
  absl::Status ReadHead(std::size_t limit) {
    std::size_t end = std::string::npos;
    while (end == std::string::npos && buffer_.size() < limit) {
      const std::size_t searched = buffer_.size() - std::min(buffer_.size(), kHeadEnd.size());
      if (Fill() <= 0) return absl::UnavailableError("the request is incomplete");
      end = buffer_.find(kHeadEnd, searched);
    }
    if (end == std::string::npos || end + kHeadEnd.size() > limit) {
      return absl::ResourceExhaustedError(
          absl::StrCat("the request line and headers exceed ", limit, " bytes\n"));
    }
    end += kHeadEnd.size();
    buffer_.replace(0, end, WithoutCostlyHeaders(buffer_.substr(0, end)));
    return absl::OkStatus();
  }

  void Allow(std::size_t more_bytes) { bytes_left_ += more_bytes; }
  bool is_exhausted() const { return bytes_left_ == 0; }

  bool is_readable() const override { return true; }
  bool is_writable() const override { return !connection_.HasClientLeft(); }
  int socket() const override { return connection_.socket(); }

  ssize_t read(char* data, std::size_t size) override {
    if (position_ == buffer_.size()) {
      buffer_.clear();
      position_ = 0;
      if (const ssize_t count = Fill(); count <= 0) return count;
    }
    const std::size_t count = buffer_.copy(data, size, position_);
    position_ += count;
    return static_cast<ssize_t>(count);
  }

  ssize_t write(const char* data, std::size_t size) override {
    return connection_.Write({data, size}) ? static_cast<ssize_t>(size) : -1;
  }

  void get_remote_ip_and_port(std::string& ip, int& port) const override {
    Describe(getpeername, ip, port);
  }
  void get_local_ip_and_port(std::string& ip, int& port) const override {
    Describe(getsockname, ip, port);
  }

 private:
  ssize_t Fill() {
    if (is_exhausted()) return -1;
    std::array<char, 4096> piece = {};
    const ssize_t count = connection_.Read(piece.data(), std::min(piece.size(), bytes_left_));
    if (count > 0) {
      buffer_.append(piece.data(), static_cast<std::size_t>(count));
      bytes_left_ -= static_cast<std::size_t>(count);
    }
    return count;
  }

  void Describe(int (*query)(int, sockaddr*, socklen_t*), std::string& ip, int& port) const {
    server::SocketAddress address;
    address.length = sizeof(address.storage);
    if (query(socket(), address.address(), &address.length) != 0) return;
    ip = address.ToString();
    ip.resize(ip.rfind(':'));
    if (ip.starts_with('[')) ip = ip.substr(1, ip.size() - 2);
    port = address.port();
  }

  Connection& connection_;
  std::size_t bytes_left_;
  std::string buffer_;
  std::size_t position_ = 0;
};

class Exchange final : private httplib::Server {
 public:
  // The head, the body, and as much again as the head for the framing of chunks.
  Exchange(Connection& connection, const ServerOptions& options)
      : connection_(connection),
        options_(options),
        stream_(connection, (2 * options.limits.head_bytes) + options.limits.body_bytes) {}

  void Run() {
    const absl::Status head = stream_.ReadHead(options_.limits.head_bytes);
    if (absl::IsResourceExhausted(head)) {
      connection_.Write(
          absl::StrCat("HTTP/1.1 431 Request Header Fields Too Large\r\nConnection: close\r\n",
                       "Content-Type: text/plain\r\nContent-Length: ", head.message().size(),
                       "\r\n\r\n", head.message()));
    }
    if (!head.ok()) return;
    SetHandlers();
    // httplib ends a content provider's response if this looks like a server that has stopped.
    svr_sock_ = connection_.socket();
    Process(*this);
    svr_sock_ = INVALID_SOCKET;
  }

 private:
  void SetHandlers() {
    httplib::Headers headers(options_.headers.begin(), options_.headers.end());
    headers.emplace("Accept-Ranges", "none");
    set_default_headers(std::move(headers));
    set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
      const absl::Duration time_left = options_.limits.request_time - connection_.TimeWaited();
      connection_.StopWaiting();
      if (options_.handlers.on_head(request, response)) return HandlerResponse::Handled;
      if (request.method != "POST") {
        response.status = 405;
        return HandlerResponse::Handled;
      }
      if (options_.handlers.body_bytes) {
        body_bytes_ = std::max(body_bytes_, options_.handlers.body_bytes(request));
        stream_.Allow(body_bytes_ - options_.limits.body_bytes);
      }
      connection_.WaitForClient(time_left);
      // Only here, because compiling the pattern takes longer than most requests.
      Post("[^]*", [this](const httplib::Request& post, httplib::Response& answer,
                          const httplib::ContentReader& reader) {
        const absl::StatusOr<std::string> body = ReadBody(post, reader);
        connection_.StopWaiting();
        answer.status = 200;  // httplib has set one if the body was not read
        options_.handlers.on_body(post, body, answer);
      });
      return HandlerResponse::Unhandled;
    });
    set_post_routing_handler([this](const httplib::Request&, const httplib::Response& response) {
      if (!response.content_provider_) connection_.WaitForClient(options_.limits.response_time);
    });
  }

  absl::StatusOr<std::string> ReadBody(const httplib::Request& request,
                                       const httplib::ContentReader& reader) const {
    const std::size_t limit = body_bytes_;
    absl::Status too_large =
        absl::ResourceExhaustedError(absl::StrCat("the body exceeds ", limit, " bytes"));
    // A Brotli decoder allocates up to 16 MiB, whatever the limit is.
    if (request.is_multipart_form_data() ||
        absl::StrContains(request.get_header_value("Content-Encoding"), "br")) {
      return absl::InvalidArgumentError("multipart and Brotli bodies are not supported");
    }
    if (!request.has_header("Transfer-Encoding")) {
      // httplib would read until the client closes the connection.
      if (!request.has_header("Content-Length")) return std::string();
      std::uint64_t length = 0;
      if (!absl::SimpleAtoi(request.get_header_value("Content-Length"), &length)) {
        return absl::InvalidArgumentError("Content-Length must be a number");
      }
      if (length > limit) return too_large;
    }
    std::string body;
    bool fits = true;
    const bool is_complete = reader([&](const char* data, std::size_t size) {
      fits = fits && size <= limit - body.size();
      if (fits) body.append(data, size);
      return fits;
    });
    if (!fits || stream_.is_exhausted()) return too_large;
    if (!is_complete) return absl::InvalidArgumentError("the body is incomplete or malformed");
    return body;
  }

  // A template, because the function's parameters differ between Debian 12's and 13's httplib.
  template <typename Self>
  static void Process(Self& self) {
    bool is_closed = false;
    if constexpr (requires { self.process_request(self.stream_, true, is_closed, nullptr); }) {
      self.process_request(self.stream_, /*close_connection=*/true, is_closed, nullptr);
    } else {
      std::pair<std::string, int> remote;
      std::pair<std::string, int> local;
      self.stream_.get_remote_ip_and_port(remote.first, remote.second);
      self.stream_.get_local_ip_and_port(local.first, local.second);
      self.process_request(self.stream_, remote.first, remote.second, local.first, local.second,
                           /*close_connection=*/true, is_closed, nullptr);
    }
  }

  Connection& connection_;
  const ServerOptions& options_;
  RequestStream stream_;
  std::size_t body_bytes_ = options_.limits.body_bytes;
};

}  // namespace

void ServeRequest(Connection& connection, const ServerOptions& options) {
  Exchange(connection, options).Run();
}

}  // namespace stele::http
