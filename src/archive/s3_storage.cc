#include "src/archive/s3_storage.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/archive/curl_library.h"
#include "src/archive/envelope.h"
#include "src/archive/s3_credentials.h"
#include "src/archive/s3_listing.h"

namespace stele::archive {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's type
constexpr CurlLong kConnectSeconds = 10;
// A transfer that moves less than 1 KiB/s for so long has stalled.
constexpr CurlLong kStallSeconds = 20;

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
  S3Storage(const CurlLibrary& curl, S3Options options)
      : curl_(curl), options_(std::move(options)) {}
  ~S3Storage() override { std::ranges::for_each(idle_, curl_.cleanup); }
  S3Storage(const S3Storage&) = delete;
  S3Storage& operator=(const S3Storage&) = delete;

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
    CURL* const handle = TakeHandle();
    if (handle == nullptr) return absl::UnavailableError("libcurl cannot start a request");
    curl_slist* const headers = HeadersOf(request, *keys);
    const absl::Cleanup give_back = [&] {
      curl_.reset(handle);
      curl_.free_list(headers);
      const std::lock_guard lock(mutex_);
      idle_.push_back(handle);
    };
    std::string body;
    std::array<char, CURL_ERROR_SIZE> detail{};
    SetConnection(handle, *keys);
    SetRequest(handle, request, &body);
    curl_.set(handle, CURLOPT_HTTPHEADER, headers);
    curl_.set(handle, CURLOPT_ERRORBUFFER, detail.data());
    const CURLcode result = curl_.perform(handle);
    CurlLong status = 0;
    curl_.get_info(handle, CURLINFO_RESPONSE_CODE, &status);
    const std::string what = absl::StrCat(request.key.empty() ? "LIST" : request.method, " s3://",
                                          options_.bucket, "/", request.key, ": ");
    if (result == CURLE_PEER_FAILED_VERIFICATION) {
      return absl::FailedPreconditionError(absl::StrCat(what, detail.data(), "; see --s3-ca-file"));
    }
    if (result != CURLE_OK) {
      return absl::UnavailableError(what +
                                    (detail[0] != 0 ? detail.data() : curl_.error_text(result)));
    }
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

  curl_slist* HeadersOf(const S3Request& request, const S3Credentials& keys) const {
    // With the real hash, the server refuses a body that was damaged on its way.
    const std::string hash =
        "x-amz-content-sha256: " + absl::BytesToHexString(Sha256Of(request.body));
    curl_slist* headers = curl_.append(nullptr, hash.c_str());
    headers = curl_.append(headers, "Content-Type: application/octet-stream");
    if (keys.session_token.empty()) return headers;
    return curl_.append(headers, ("x-amz-security-token: " + keys.session_token).c_str());
  }

  void SetConnection(CURL* handle, const S3Credentials& keys) {
    curl_.set(handle, CURLOPT_AWS_SIGV4, absl::StrCat("aws:amz:", options_.region, ":s3").c_str());
    curl_.set(handle, CURLOPT_USERNAME, keys.access_key.c_str());
    curl_.set(handle, CURLOPT_PASSWORD, keys.secret_key.c_str());
    curl_.set(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_.set(handle, CURLOPT_HTTP_VERSION, CurlLong{CURL_HTTP_VERSION_1_1});
    curl_.set(handle, CURLOPT_NOSIGNAL, CurlLong{1});
    curl_.set(handle, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    curl_.set(handle, CURLOPT_LOW_SPEED_LIMIT, CurlLong{1024});
    curl_.set(handle, CURLOPT_LOW_SPEED_TIME, kStallSeconds);
    const std::string ca =
        options_.ca_file.empty() ? Environment("SSL_CERT_FILE") : options_.ca_file;
    if (!ca.empty()) curl_.set(handle, CURLOPT_CAINFO, ca.c_str());
    curl_.set(handle, CURLOPT_NOPROGRESS, CurlLong{0});
    curl_.set(handle, CURLOPT_XFERINFODATA, this);
    curl_.set(
        handle, CURLOPT_XFERINFOFUNCTION,
        +[](void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
          return static_cast<S3Storage*>(self)->options_.is_cancelled() ? 1 : 0;
        });
  }

  void SetRequest(CURL* handle, const S3Request& request, std::string* response) const {
    curl_.set(handle, CURLOPT_URL, UrlOf(request).c_str());
    curl_.set(handle, CURLOPT_CUSTOMREQUEST, request.method);
    if (!request.body.empty()) {
      curl_.set(handle, CURLOPT_POSTFIELDS, request.body.data());
      curl_.set(handle, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
    }
    curl_.set(handle, CURLOPT_WRITEDATA, response);
    curl_.set(
        handle, CURLOPT_WRITEFUNCTION,
        +[](char* bytes, std::size_t /*one*/, std::size_t size, void* target) -> std::size_t {
          std::string& body = *static_cast<std::string*>(target);
          if (body.size() + size > kObjectBytesMax) return 0;
          body.append(bytes, size);
          return size;
        });
  }

  // A handle keeps its connection.
  CURL* TakeHandle() {
    const std::lock_guard lock(mutex_);
    if (idle_.empty()) return curl_.init();
    CURL* const handle = idle_.back();
    idle_.pop_back();
    return handle;
  }

  const CurlLibrary curl_;
  const S3Options options_;
  std::mutex mutex_;
  std::vector<CURL*> idle_;  // guarded by mutex_
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStorage>> OpenS3Storage(S3Options options) {
  const absl::StatusOr<CurlLibrary>& curl = LoadCurl();
  if (!curl.ok()) return curl.status();
  return std::make_unique<S3Storage>(*curl, std::move(options));
}

}  // namespace stele::archive
