#include "src/fleet/engine/http_call.h"

#include <curl/curl.h>

#include <memory>

namespace stele::fleet {
namespace {

constexpr size_t kMaxBody = 64 << 20;

struct Transfer {
  const HttpCall& call;
  CURL* curl;
  HttpResponse response = {};
  bool was_ended = false;
};

int64_t ResponseCode(CURL* curl) {
  long code = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
  return code;
}

size_t OnBody(char* data, size_t /*one*/, size_t size, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  if (transfer.call.on_data && ResponseCode(transfer.curl) / 100 == 2) {
    transfer.was_ended = !transfer.call.on_data({data, size});
    return transfer.was_ended ? 0 : size;
  }
  transfer.response.body.append(data, size);
  return transfer.response.body.size() <= kMaxBody ? size : 0;
}

int OnProgress(void* context, curl_off_t /*unused*/, curl_off_t /*unused*/, curl_off_t /*unused*/,
               curl_off_t /*unused*/) {
  auto& transfer = *static_cast<Transfer*>(context);
  transfer.was_ended = transfer.was_ended || !transfer.call.on_data({});
  return transfer.was_ended ? 1 : 0;
}

}  // namespace

absl::StatusOr<HttpResponse> Perform(const HttpCall& call) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(),
                                                                   curl_easy_cleanup);
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(curl_slist_append(nullptr, "Content-Type: application/json"), "Expect:"),
      curl_slist_free_all);
  if (!call.header.empty()) curl_slist_append(headers.get(), call.header.c_str());
  CURL* curl = handle.get();
  if (curl == nullptr) return absl::UnavailableError("libcurl could not start");
  Transfer transfer = {call, curl};
  curl_easy_setopt(curl, CURLOPT_URL, call.url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http");
  curl_easy_setopt(curl, CURLOPT_PROXY, "");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECT_ONLY, call.connect_only ? 1L : 0L);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, absl::ToInt64Milliseconds(call.timeout));
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, OnBody);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
  if (!call.unix_socket.empty()) {
    curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, call.unix_socket.c_str());
  }
  if (call.method == "POST") {
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, call.json.c_str());
  } else {
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, call.method.c_str());
  }
  if (call.silence != absl::ZeroDuration()) {
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, absl::ToInt64Seconds(call.silence));
  }
  if (call.on_data) {
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, OnProgress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);
  }
  const CURLcode result = curl_easy_perform(curl);
  if (result == CURLE_OPERATION_TIMEDOUT) return absl::DeadlineExceededError("timed out");
  if (result != CURLE_OK && !transfer.was_ended) {
    return absl::UnavailableError(curl_easy_strerror(result));
  }
  transfer.response.code = ResponseCode(curl);
  return std::move(transfer.response);
}

std::string UrlEscaped(const std::string& text) {
  const std::unique_ptr<char, decltype(&curl_free)> escaped(
      curl_easy_escape(nullptr, text.data(), static_cast<int>(text.size())), curl_free);
  return escaped == nullptr ? "" : escaped.get();
}

}  // namespace stele::fleet
