#include "src/stele/etcd/http_get.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/curl/client.h"
#include "src/base/status_macros.h"
#include "src/client/tls_credentials.h"
#include "src/client/tls_files.h"

namespace stele::cli {

absl::StatusOr<std::string> HttpGet(const client::Endpoint& endpoint,
                                    const client::TlsOptions& options, const std::string& path,
                                    absl::Duration timeout) {
  STELE_TRY_ASSIGN(const auto http, curl::Client::Create());
  const bool is_unix = !endpoint.socket_path.empty();
  const bool uses_tls = client::UsesTls(options, endpoint);
  curl::Request request = {absl::StrCat(uses_tls ? "https://" : "http://",
                                        is_unix ? "localhost" : endpoint.authority, path)};
  absl::Status verdict;
  if (uses_tls) {
    STELE_TRY_ASSIGN(const auto files, client::TlsFiles::Read(options));
    request.prepare_tls = [files](SSL_CTX* context) { files->UseCertificateIn(context); };
    request.verify_server = [&, files](X509_STORE_CTX* context) {
      verdict = files->VerifyServer(X509_STORE_CTX_get0_untrusted(context), endpoint.Host());
      return verdict.ok();
    };
  }
  if (is_unix) http->Set(CURLOPT_UNIX_SOCKET_PATH, endpoint.socket_path.c_str());
  http->Set(CURLOPT_PROXY, "");
  http->Set(CURLOPT_HTTP_VERSION, std::int64_t{CURL_HTTP_VERSION_1_1});
  http->Set(CURLOPT_TIMEOUT_MS, absl::ToInt64Milliseconds(timeout));
  std::string body;
  request.on_data = [&body](std::string_view bytes) {
    body += bytes;
    return true;
  };
  const curl::Outcome outcome = http->Perform(std::move(request));
  if (outcome.code == CURLE_OK && outcome.http_status == 200) return body;
  std::string cause = outcome.code == CURLE_OK ? "invalid response" : outcome.summary;
  if (!verdict.ok()) cause = std::string(verdict.message());
  return absl::UnavailableError(
      absl::StrCat("cannot get ", path, " from ", endpoint.text, ": ", cause));
}

}  // namespace stele::cli
