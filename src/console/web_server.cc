#include "src/console/web_server.h"

#include <httplib.h>
#include <sys/socket.h>

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/client/cli/exit_status.h"
#include "src/console/assets.h"
#include "src/fleet/model/json_record.h"

namespace stele::console {
namespace {

constexpr std::size_t kBodyBytesMax = std::size_t{16} << 20U;
// Each open connection takes a thread, and a browser opens six.
constexpr std::size_t kThreads = 24;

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

// With the charset in the type, httplib does not spend time on compressing the body.
void Reply(httplib::Response& response, int code, const Json& body) {
  response.status = code;
  response.set_content(fleet::JsonText(body), "application/json; charset=utf-8");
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

void ServeCall(const httplib::Request& request, const std::string& token, Api& api,
               httplib::Response& response) {
  if (!IsSameToken(request.get_header_value("X-Stele-Token"), token)) {
    return ReplyError(response, 401, "wrong token; open the URL that `stele console` printed");
  }
  const Json body = Json::parse(request.body, nullptr, /*allow_exceptions=*/false);
  if (!body.is_object()) return ReplyError(response, 400, "the body must be a JSON object");
  const absl::Time start = absl::Now();
  const Answer answer = api.Call(request.matches[1], body);
  // The page paces its polling by it.
  response.set_header("X-Stele-Took-Ms",
                      absl::StrCat(absl::ToDoubleMilliseconds(absl::Now() - start)));
  if (answer.ok()) return Reply(response, 200, *answer);
  ReplyError(response, HttpCodeOf(answer.status().code()), answer.status().message());
}

}  // namespace

absl::Status Serve(const ListenAddress& address, const std::string& token, Api& api,
                   const std::function<void(const std::string& url)>& on_listening) {
  httplib::Server server;
  server.new_task_queue = [] { return new httplib::ThreadPool(kThreads); };
  // httplib's default, SO_REUSEPORT, would let two consoles share a port.
  server.set_socket_options([](int socket) {
    const int yes = 1;
    setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  });
  server.set_tcp_nodelay(true);
  server.set_payload_max_length(kBodyBytesMax);
  server.set_default_headers({{"Content-Security-Policy", kPolicy},
                              {"Cross-Origin-Opener-Policy", "same-origin"},
                              {"Cross-Origin-Resource-Policy", "same-origin"},
                              {"X-Content-Type-Options", "nosniff"},
                              {"Referrer-Policy", "no-referrer"},
                              {"Cache-Control", "no-store"}});
  server.Get("/.*", [&](const httplib::Request& request, httplib::Response& response) {
    if (!RefuseForeign(request, address, response)) ServeAsset(request, response);
  });
  server.Post("/api/(.*)", [&](const httplib::Request& request, httplib::Response& response) {
    if (!RefuseForeign(request, address, response)) ServeCall(request, token, api, response);
  });

  const std::string ip = address.host == "[::1]" ? "::1" : address.host;
  int port = address.port;
  if (port == 0) {
    port = server.bind_to_any_port(ip);
  } else if (!server.bind_to_port(ip, port)) {
    port = -1;
  }
  if (port < 0) {
    return cli::Failure(cli::kExitError,
                        absl::StrCat("cannot listen on ", address.host, ":", address.port,
                                     "; choose another port, or use --listen 127.0.0.1:0"));
  }
  on_listening(absl::StrCat("http://", address.host, ":", port, "/"));
  server.listen_after_bind();
  return cli::Failure(cli::kExitError, "the console's port has failed; start the console again");
}

}  // namespace stele::console
