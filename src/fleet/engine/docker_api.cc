#include "src/fleet/engine/docker_api.h"

#include "absl/strings/str_cat.h"

namespace stele::fleet {
namespace {

// podman fails a read with 500 if any container that the call has found exits or is removed before
// the answer is complete. The message depends on the step that meets the change.
bool IsWorthRepeating(const HttpCall& call, const absl::StatusOr<HttpResponse>& response) {
  return call.method == "GET" && response.ok() && response->code == 500;
}

}  // namespace

absl::Status Explained(const absl::Status& status, const std::string& what) {
  if (status.ok() || absl::IsUnavailable(status)) return status;
  return {status.code(), absl::StrCat(what, ": ", status.message())};
}

// An engine answers 400 to a version that it does not serve. It may be upgraded at any time.
absl::StatusOr<HttpResponse> DockerApi::PerformInServedVersion(HttpCall call) const {
  const std::string path = call.url;
  call.unix_socket = socket_;
  const auto perform_in = [&](int version) {
    call.url = absl::StrCat("http://engine/v1.", version, path);
    return Perform(call);
  };
  const int tried = api_version_;
  absl::StatusOr<HttpResponse> response = perform_in(tried);
  if (!response.ok() || response->code != 400) return response;
  const absl::StatusOr<HttpResponse> about =
      Perform({.url = "http://engine/version", .unix_socket = socket_, .timeout = kCallTimeout});
  if (!about.ok() || about->code != 200) return response;
  const int chosen = ChooseApiVersion(Json::parse(about->body, nullptr, false));
  api_version_ = chosen;
  return chosen == tried ? response : perform_in(chosen);
}

absl::StatusOr<Json> DockerApi::Call(HttpCall call) const {
  if (call.timeout == absl::ZeroDuration() && !call.on_data) call.timeout = kCallTimeout;
  constexpr int kRepeatsMax = 3;
  absl::StatusOr<HttpResponse> response = PerformInServedVersion(call);
  for (int i = 0; i < kRepeatsMax && IsWorthRepeating(call, response); ++i) {
    response = PerformInServedVersion(call);
  }
  if (!response.ok()) {
    return absl::UnavailableError(absl::StrCat("the container engine at ", socket_,
                                               " does not answer (", response.status().message(),
                                               "); start it, or correct --engine"));
  }
  Json body = Json::parse(response->body, nullptr, /*allow_exceptions=*/false);
  if (response->code < 400) return body;
  const std::string message = body.is_object() ? TextAt(body, "/message") : response->body;
  return response->code == 404 ? absl::NotFoundError(message) : absl::UnknownError(message);
}

}  // namespace stele::fleet
