#include "src/fleet/engine/exec_session.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"

namespace stele::fleet {
namespace {

bool AwaitSocket(int socket, int16_t event, absl::Duration patience) {
  pollfd waiting = {socket, event, 0};
  return poll(&waiting, 1, static_cast<int>(absl::ToInt64Milliseconds(patience))) > 0;
}

}  // namespace

absl::StatusOr<std::shared_ptr<ExecSession>> ExecSession::Start(const DockerEngine& docker,
                                                                const ExecRequest& request) {
  const Json body = {{"Cmd", request.command},      {"User", request.user},
                     {"Tty", request.has_terminal}, {"AttachStdin", request.has_input},
                     {"AttachStdout", true},        {"AttachStderr", true}};
  STELE_TRY_ASSIGN(const Json created,
                   docker.api().Call({.method = "POST",
                                      .url = docker.PathOf(request.instance) + "/exec",
                                      .json = JsonText(body)}));
  auto session = std::make_shared<ExecSession>(
      docker.api(), "/exec/" + UrlEscaped(TextAt(created, "/Id")), request.has_terminal);
  STELE_TRY(session->Connect());
  return session;
}

ExecSession::ExecSession(const DockerApi& api, std::string path, bool has_terminal)
    : api_(api),
      path_(std::move(path)),
      has_terminal_(has_terminal),
      socket_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {}

absl::Status ExecSession::Connect() {
  sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = {}};
  api_.socket().copy(address.sun_path, sizeof(address.sun_path) - 1);
  const std::string body = JsonText({{"Detach", false}, {"Tty", has_terminal_}});
  const std::string request =
      absl::StrCat("POST ", path_,
                   "/start HTTP/1.1\r\nHost: engine\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n"
                   "Content-Type: application/json\r\nContent-Length: ",
                   body.size(), "\r\n\r\n", body);
  if (connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      Write(request).value_or(0) != request.size()) {
    return absl::UnavailableError("the container engine does not answer");
  }
  constexpr std::string_view kEndOfHead = "\r\n\r\n";
  for (size_t known = 0; received_.find(kEndOfHead) == std::string::npos;
       known = received_.size()) {
    if (!Receive(DockerApi::kCallTimeout) || received_.size() == known) {
      return absl::UnavailableError("the container engine does not answer");
    }
  }
  const std::string code = received_.substr(received_.find(' ') + 1, 3);
  received_.erase(0, received_.find(kEndOfHead) + kEndOfHead.size());
  if (code == "101" || code == "200") return absl::OkStatus();
  const Json error = Json::parse(received_, nullptr, /*allow_exceptions=*/false);
  return absl::UnknownError(error.is_object() ? TextAt(error, "/message") : received_);
}

bool ExecSession::Receive(absl::Duration patience) {
  if (!AwaitSocket(socket_.get(), POLLIN, patience)) return true;
  std::array<char, 64 << 10> buffer = {};
  const ssize_t size = recv(socket_.get(), buffer.data(), buffer.size(), 0);
  if (size > 0) received_.append(buffer.data(), static_cast<size_t>(size));
  return size > 0;
}

std::optional<std::string> ExecSession::Read() {
  for (bool has_waited = false;; has_waited = true) {
    if (has_terminal_ && !received_.empty()) {
      return Frame(FrameKind::kOutput, std::exchange(received_, ""));
    }
    std::string frames;
    while (const auto frame = TakeFrame(received_)) {
      frames += Frame(frame->first == FrameKind::kOutput ? frame->first : FrameKind::kErrors,
                      frame->second);
    }
    if (!frames.empty() || has_waited) return frames;
    if (!Receive(absl::Seconds(1))) return std::nullopt;
  }
}

// The engine may end the stream a moment before it has noted the exit.
std::string ExecSession::Result() const {
  constexpr int kAttempts = 100;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const absl::StatusOr<Json> state = api_.Call({.url = path_ + "/json"});
    if (!state.ok()) return Frame(FrameKind::kFailure, std::string(state.status().message()));
    if (MemberAt(*state, "/Running") != true) {
      return Frame(FrameKind::kExitCode, absl::StrCat(NumberAt(*state, "/ExitCode")));
    }
    absl::SleepFor(absl::Milliseconds(100));
  }
  return Frame(FrameKind::kFailure, "the engine has ended the output, but the command still runs");
}

absl::StatusOr<size_t> ExecSession::Write(std::string_view bytes) const {
  if (bytes.empty() || !AwaitSocket(socket_.get(), POLLOUT, absl::Seconds(5))) return 0;
  const ssize_t size = send(socket_.get(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size >= 0 || errno == EAGAIN) return static_cast<size_t>(std::max<ssize_t>(size, 0));
  return absl::NotFoundError("the command takes no more input");
}

void ExecSession::EndInput() const { shutdown(socket_.get(), SHUT_WR); }

void ExecSession::Resize(int64_t rows, int64_t columns) const {
  api_.Call({.method = "POST", .url = absl::StrCat(path_, "/resize?h=", rows, "&w=", columns)})
      .IgnoreError();
}

}  // namespace stele::fleet
