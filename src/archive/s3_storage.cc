#include "src/archive/s3_storage.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/archive/envelope.h"
#include "src/archive/s3_credentials.h"
#include "src/archive/s3_listing.h"
#include "src/base/sha256.h"
#include "src/curl/client.h"

namespace stele::archive {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's type
constexpr CurlLong kConnectSeconds = 10;
constexpr absl::Duration kStall = absl::Seconds(20);

// As signature version 4 requires it. libcurl 7.88 signs the URL as it is given.
std::string UriEncoded(std::string_view text, bool keeps_slashes) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || std::string_view("-._~").find(c) != std::string_view::npos ||
        (c == '/' && keeps_slashes)) {
      encoded += c;
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", byte);
    }
  }
  return encoded;
}

std::string AdviceFor(const std::string& code, CurlLong http_status) {
  if (code == "NoSuchBucket") return "; create the bucket";
  if (code == "RequestTimeTooSkewed") return "; set this machine's clock";
  if (code == "AuthorizationHeaderMalformed" || http_status == 301) return "; check --s3-region";
  return http_status == 403 ? "; check the credentials and their permissions" : "";
}

struct S3Request {
  const char* method;
  std::string key;
  std::string query = {};  // encoded and sorted by name
  std::string_view body = {};
};

class S3Storage final : public ObjectStorage {
 public:
  explicit S3Storage(S3Options options) : options_(std::move(options)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Send({.method = "PUT", .key = options_.prefix + name, .body = bytes}).status();
  }

  absl::StatusOr<std::string> Get(const std::string& name) override {
    return Send({"GET", options_.prefix + name});
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& prefix) override {
    return ListPages(prefix, "", &S3Listing::keys);
  }

  absl::StatusOr<std::vector<std::string>> ListFolders() override {
    absl::StatusOr<std::vector<std::string>> names =
        ListPages("", "delimiter=%2F&", &S3Listing::folders);
    if (!names.ok()) return names;
    for (std::string& name : *names) name = name.substr(0, name.find('/'));
    return names;
  }

  absl::Status Remove(const std::string& name) override {
    const absl::Status status = Send({"DELETE", options_.prefix + name}).status();
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

 private:
  absl::StatusOr<std::vector<std::string>> ListPages(const std::string& prefix,
                                                     const std::string& delimiter,
                                                     std::vector<std::string> S3Listing::*part) {
    std::vector<std::string> names;
    std::string token;
    do {
      const std::string query = absl::StrCat(
          token.empty() ? "" : absl::StrCat("continuation-token=", UriEncoded(token, false), "&"),
          delimiter, "list-type=2&prefix=", UriEncoded(options_.prefix + prefix, false));
      const absl::StatusOr<std::string> xml = Send({"GET", "", query});
      if (!xml.ok()) return xml.status();
      const absl::StatusOr<S3Listing> page = ParseS3Listing(*xml);
      if (!page.ok()) return page.status();
      for (const std::string& key : (*page).*part) {
        if (key.starts_with(options_.prefix)) names.push_back(key.substr(options_.prefix.size()));
      }
      if (!token.empty() && page->next_token == token) {
        return absl::UnavailableError("the server repeats a page of the bucket listing");
      }
      token = page->next_token;
    } while (!token.empty());
    std::ranges::sort(names);
    return names;
  }

  absl::StatusOr<std::string> Send(const S3Request& request) {
    for (int attempt = 1;; ++attempt) {
      absl::StatusOr<std::string> response = SendOnce(request);
      if (!absl::IsUnavailable(response.status()) || attempt >= options_.attempts ||
          options_.is_cancelled()) {
        return response;
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(25 << std::min(attempt, 6)));
    }
  }

  std::string UrlOf(const S3Request& request) const {
    const std::string aws = absl::StrCat("s3.", options_.region, ".amazonaws.com");
    // A bucket with a dot does not match AWS's wildcard certificate.
    const bool is_in_host =
        options_.endpoint.empty() && options_.bucket.find('.') == std::string::npos;
    const std::string bucket =
        is_in_host ? absl::StrCat("https://", options_.bucket, ".", aws)
                   : absl::StrCat(options_.endpoint.empty() ? "https://" + aws : options_.endpoint,
                                  "/", options_.bucket);
    return absl::StrCat(bucket, "/", UriEncoded(request.key, true),
                        request.query.empty() ? "" : "?", request.query);
  }

  absl::StatusOr<std::string> SendOnce(const S3Request& request) {
    const absl::StatusOr<S3Credentials> keys = ReadS3Credentials(options_.credentials_file);
    if (!keys.ok()) return keys.status();
    absl::StatusOr<std::unique_ptr<curl::Client>> client = TakeClient();
    if (!client.ok()) return client.status();
    std::string body;
    SetOptions(**client, request, *keys);
    const auto append = [&body](std::string_view bytes) {
      return body.append(bytes).size() <= kObjectBytesMax;
    };
    const auto [result, status, summary, detail] =
        (*client)->Perform({.url = UrlOf(request),
                            .headers = HeadersOf(request, *keys),
                            .ca_file = options_.ca_file,
                            .speed_min = 1024,
                            .stall = kStall,
                            .on_data = append,
                            .on_tick = [this] { return !options_.is_cancelled(); }});
    GiveBack(*std::move(client));
    const std::string what = absl::StrCat(request.key.empty() ? "LIST" : request.method, " s3://",
                                          options_.bucket, "/", request.key, ": ");
    if (result == CURLE_PEER_FAILED_VERIFICATION) {
      return absl::FailedPreconditionError(absl::StrCat(what, detail, "; see --s3-ca-file"));
    }
    if (result != CURLE_OK) return absl::UnavailableError(what + detail);
    if (status / 100 == 2) return body;
    const std::string code = S3ErrorCode(body);
    const std::string text =
        absl::StrCat(what, "HTTP ", status, code.empty() ? "" : " ", code, AdviceFor(code, status));
    if (status == 404 && code != "NoSuchBucket" && !request.key.empty()) {
      return absl::NotFoundError(text);
    }
    const bool may_pass = status >= 500 || status == 429 || code == "RequestTimeout";
    return may_pass ? absl::UnavailableError(text) : absl::FailedPreconditionError(text);
  }

  static std::vector<std::string> HeadersOf(const S3Request& request, const S3Credentials& keys) {
    // With the real hash, the server refuses a body that was damaged on its way.
    std::vector<std::string> headers = {
        "x-amz-content-sha256: " + absl::BytesToHexString(Sha256Of(request.body)),
        "Content-Type: application/octet-stream"};
    if (!keys.session_token.empty()) {
      headers.push_back("x-amz-security-token: " + keys.session_token);
    }
    return headers;
  }

  void SetOptions(curl::Client& client, const S3Request& request, const S3Credentials& keys) const {
    client.Set(CURLOPT_AWS_SIGV4, absl::StrCat("aws:amz:", options_.region, ":s3").c_str());
    client.Set(CURLOPT_USERNAME, keys.access_key.c_str());
    client.Set(CURLOPT_PASSWORD, keys.secret_key.c_str());
    client.Set(CURLOPT_HTTP_VERSION, CurlLong{CURL_HTTP_VERSION_1_1});
    client.Set(CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    client.Set(CURLOPT_CUSTOMREQUEST, request.method);
    if (request.body.empty()) return;
    client.Set(CURLOPT_POSTFIELDS, request.body.data());
    client.Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  }

  absl::StatusOr<std::unique_ptr<curl::Client>> TakeClient() {
    const std::lock_guard lock(mutex_);
    if (idle_.empty()) return curl::Client::Create();
    std::unique_ptr<curl::Client> client = std::move(idle_.back());
    idle_.pop_back();
    return client;
  }

  void GiveBack(std::unique_ptr<curl::Client> client) {
    const std::lock_guard lock(mutex_);
    idle_.push_back(std::move(client));
  }

  const S3Options options_;
  std::mutex mutex_;
  std::vector<std::unique_ptr<curl::Client>> idle_;  // guarded by mutex_
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStorage>> OpenS3Storage(S3Options options) {
  if (!curl::LoadCurl().ok()) return curl::LoadCurl().status();
  return std::make_unique<S3Storage>(std::move(options));
}

}  // namespace stele::archive
