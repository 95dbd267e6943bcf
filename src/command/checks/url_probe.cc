#include "src/command/checks/url_probe.h"

#include "absl/strings/str_cat.h"
#include "src/command/checks/http_call.h"

namespace stele {

absl::Status ProbeUrl(const std::string& url, bool connect_only, absl::Duration timeout,
                      int redirects_max) {
  HttpCall call = {
      .url = url, .timeout = timeout, .connect_only = connect_only, .redirects_max = redirects_max};
  call.on_data = [](std::string_view data) { return data.empty(); };  // the body does not matter
  const absl::StatusOr<HttpResponse> response = Perform(call);
  if (!response.ok()) return absl::UnknownError(response.status().message());
  if (response->code < 400) return absl::OkStatus();
  return absl::UnknownError(absl::StrCat("status ", response->code));
}

}  // namespace stele
