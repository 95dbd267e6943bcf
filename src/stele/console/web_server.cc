#include "src/stele/console/web_server.h"

#include <httplib.h>

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/http/server.h"
#include "src/base/text/json_fields.h"
#include "src/command/exit_status.h"
#include "src/stele/console/assets.h"

namespace stele::console {
namespace {

constexpr std::size_t kBodyBytesMax = std::size_t{16} << 20U;
// A browser opens six.
constexpr std::size_t kConnections = 24;
constexpr std::string_view kApiPrefix = "/api/";

constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'";

int HttpCodeOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kResourceExhausted:
      return 400;
    // 401 is kept for the console's own token.
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kUnimplemented:
      return 501;
    default:
      return 503;
  }
}

void Reply(httplib::Response& response, int code, const Json& body) {
  response.status = code;
  response.set_content(text::JsonText(body), "application/json; charset=utf-8");
}

void ReplyError(httplib::Response& response, int code, absl::string_view message) {
  Reply(response, code, {{"error", std::string(message)}});
}

const char* ContentTypeOf(const std::string& name) {
  if (name.ends_with(".js")) return "application/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

// Replies if the request comes from another site.
bool RefuseForeign(const httplib::Request& request, const ListenAddress& address,
                   httplib::Response& response) {
  const std::string host = request.get_header_value("Host");
  const bool is_own_origin =
      !request.has_header("Origin") || request.get_header_value("Origin") == "http://" + host;
  if (IsOwnHost(host, address) && is_own_origin) return false;
  ReplyError(response, 403, "wrong Host or Origin; open the URL that `stele console` printed");
  return true;
}

void ServeAsset(const httplib::Request& request, httplib::Response& response) {
  const std::string name = request.path == "/" ? "index.html" : request.path.substr(1);
  const std::optional<std::string_view> asset = FindAsset(name);
  if (!asset) return ReplyError(response, 404, "there is no such page; open /");
  response.set_content(asset->data(), asset->size(), ContentTypeOf(name));
}

// Replies to all but the calls that have the token, so that no other body is read.
bool ServeHead(const httplib::Request& request, const ListenAddress& address,
               const std::string& token, httplib::Response& response) {
  if (RefuseForeign(request, address, response)) return true;
  if (request.method == "GET" || request.method == "HEAD") {
    ServeAsset(request, response);
  } else if (request.method != "POST" || !request.path.starts_with(kApiPrefix)) {
    ReplyError(response, 404, "there is no such page; open /");
  } else if (!IsSameToken(request.get_header_value("X-Stele-Token"), token)) {
    ReplyError(response, 401, "wrong token; open the URL that `stele console` printed");
  } else {
    return false;
  }
  return true;
}

void ServeCall(Api& api, const httplib::Request& request, const absl::StatusOr<std::string>& text,
               httplib::Response& response) {
  if (!text.ok()) {
    return ReplyError(response, absl::IsResourceExhausted(text.status()) ? 413 : 400,
                      text.status().message());
  }
  const Json body = Json::parse(*text, nullptr, /*allow_exceptions=*/false);
  if (!body.is_object()) return ReplyError(response, 400, "the body must be a JSON object");
  const absl::Time start = absl::Now();
  const Answer answer = api.Call(request.path.substr(kApiPrefix.size()), body);
  // The page paces its polling by it.
  response.set_header("X-Stele-Took-Ms",
                      absl::StrCat(absl::ToDoubleMilliseconds(absl::Now() - start)));
  if (answer.ok()) return Reply(response, 200, *answer);
  ReplyError(response, HttpCodeOf(answer.status().code()), answer.status().message());
}

}  // namespace

absl::Status Serve(const ListenAddress& address, const std::string& token, Api& api,
                   const std::function<void(const std::string& url)>& on_listening) {
  const auto on_head = [&](const httplib::Request& request, httplib::Response& response) {
    return ServeHead(request, address, token, response);
  };
  const auto server =
      http::Server::Start({.listen = absl::StrCat(address.host, ":", address.port),
                           .handlers = {on_head, std::bind_front(ServeCall, std::ref(api))},
                           .limits = {.body_bytes = kBodyBytesMax, .connections = kConnections},
                           .headers = {{"Content-Security-Policy", kPolicy},
                                       {"Cross-Origin-Opener-Policy", "same-origin"},
                                       {"Cross-Origin-Resource-Policy", "same-origin"},
                                       {"X-Content-Type-Options", "nosniff"},
                                       {"Referrer-Policy", "no-referrer"},
                                       {"Cache-Control", "no-store"}}});
  if (!server.ok()) {
    return cli::Failure(cli::kExitError,
                        absl::StrCat("cannot listen on ", address.host, ":", address.port,
                                     "; choose another port, or use --listen 127.0.0.1:0"));
  }
  on_listening(absl::StrCat("http://", address.host, ":", (*server)->address().port(), "/"));
  while (true) absl::SleepFor(absl::InfiniteDuration());
}

}  // namespace stele::console
