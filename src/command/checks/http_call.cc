#include "src/command/checks/http_call.h"

#include <curl/curl.h>

#include <cstdio>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "src/base/curl/client.h"
#include "src/base/status_macros.h"

namespace stele {

absl::StatusOr<HttpResponse> Perform(const HttpCall& call) {
  constexpr size_t kMaxBody = 64 << 20;
  STELE_TRY_ASSIGN(const auto created, curl::Client::Create());
  curl::Client& client = *created;
  curl::Request request = {.url = call.url, .stall = call.silence};
  client.Set(CURLOPT_PROXY, "");
  client.Set(CURLOPT_CONNECT_ONLY, call.connect_only ? 1L : 0L);
  client.Set(CURLOPT_TIMEOUT_MS, absl::ToInt64Milliseconds(call.timeout));
  client.Set(CURLOPT_FOLLOWLOCATION, call.redirects_max > 0 ? 1L : 0L);
  client.Set(CURLOPT_MAXREDIRS, call.redirects_max);
  if (!call.unix_socket.empty()) client.Set(CURLOPT_UNIX_SOCKET_PATH, call.unix_socket.c_str());
  const std::unique_ptr<FILE, int (*)(FILE*)> archive(
      call.archive.empty() ? nullptr : std::fopen(call.archive.c_str(), "rbe"), std::fclose);
  if (archive != nullptr) {
    request.headers = {"Content-Type: application/x-tar", "Transfer-Encoding: chunked", "Expect:"};
    client.Set(CURLOPT_POST, 1L);
    client.Set(CURLOPT_READDATA, archive.get());
  } else if (call.method == "POST") {
    request.headers = {"Content-Type: application/json", "Expect:"};
    if (!call.header.empty()) request.headers.push_back(call.header);
    client.Set(CURLOPT_POSTFIELDS, call.json.c_str());
  } else {
    client.Set(CURLOPT_CUSTOMREQUEST, call.method.c_str());
  }
  HttpResponse response = {};
  bool was_ended = false;
  const auto stream = [&call, &was_ended](std::string_view bytes) {
    was_ended = was_ended || !call.on_data({bytes.data(), bytes.size()});
    return !was_ended;
  };
  request.on_data = [&](std::string_view bytes) {
    if (call.on_data && client.HttpStatus() / 100 == 2) return stream(bytes);
    return response.body.append(bytes).size() <= kMaxBody;
  };
  if (call.on_data) request.on_tick = [&stream] { return stream(""); };
  const curl::Outcome outcome = client.Perform(std::move(request));
  if (outcome.code == CURLE_OPERATION_TIMEDOUT) return absl::DeadlineExceededError("timed out");
  if (outcome.code != CURLE_OK && !was_ended) return absl::UnavailableError(outcome.summary);
  response.code = outcome.http_status;
  return response;
}

std::string UrlEscaped(const std::string& text) {
  std::string escaped;
  for (const char c : text) {
    if (absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("-._~", c)) {
      escaped += c;
    } else {
      escaped += "%" + absl::AsciiStrToUpper(absl::BytesToHexString({&c, 1}));
    }
  }
  return escaped;
}

}  // namespace stele
