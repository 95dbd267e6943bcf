#include "src/features/backup/archive/s3_storage.h"

#include <openssl/evp.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "src/base/curl/client.h"
#include "src/base/monotonic_time.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/features/backup/archive/credential_source.h"
#include "src/features/backup/archive/envelope.h"
#include "src/features/backup/archive/s3_credentials.h"
#include "src/features/backup/archive/s3_listing.h"
#include "src/features/backup/archive/s3_signature.h"

namespace stele::archive {
namespace {

using CurlLong = long;  // NOLINT(google-runtime-int): libcurl's type
constexpr CurlLong kConnectSeconds = 10;
constexpr absl::Duration kStall = absl::Seconds(20);

constexpr absl::Duration kOutageMax = absl::Minutes(5);

// Object Lock requires a checksum, and this is the one that all servers know. Empty in FIPS mode.
std::string Md5Of(std::string_view bytes) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(digest.data()), &size,
             EVP_md5(), nullptr);
  return digest.substr(0, size);
}

// The server's explanation, without the keys that it may repeat.
std::string MessageOf(const std::string& xml, const S3Credentials& keys) {
  const std::string message = absl::StrReplaceAll(
      XmlText(xml, "/Error/Message"),
      {{keys.access_key, "..."}, {keys.secret_key, "..."}, {keys.session_token, "..."}});
  return message.empty() ? "" : absl::StrCat(" (", text::Printable(message.substr(0, 300)), ")");
}

std::string AdviceFor(const std::string& code, CurlLong http_status) {
  if (code == "NoSuchBucket") return "; create the bucket";
  if (code == "InvalidObjectState") return "; it is in cold storage, so thaw it first";
  if (code == "RequestTimeTooSkewed") return "; set this machine's clock";
  if (code == "AuthorizationHeaderMalformed" || http_status == 301) return "; check --s3-region";
  return http_status == 403 ? "; check the credentials and their permissions" : "";
}

// Marks the answer 403 AccessDenied, as opposed to a wrong signature or unknown keys.
constexpr char kAccessDeniedPayload[] = "stele/s3-access-denied";

bool IsAccessDenied(const absl::Status& status) {
  return status.GetPayload(kAccessDeniedPayload).has_value();
}

struct S3Request {
  const char* method;
  std::string key;
  std::string query = {};  // encoded and sorted by name
  std::string_view body = {};
  bool is_conditional = false;  // on the absence of the object
};

class S3Storage final : public ObjectStorage {
 public:
  explicit S3Storage(S3Options options) : options_(std::move(options)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Send({.method = "PUT", .key = options_.prefix + name, .body = bytes}).status();
  }

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    const S3Request request = {
        .method = "PUT", .key = options_.prefix + name, .body = bytes, .is_conditional = true};
    const absl::Status status = Send(request).status();
    if (absl::IsUnimplemented(status)) return Put(name, bytes);
    return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
  }

  absl::StatusOr<std::string> Get(const std::string& name) override {
    const S3Request request = {"GET", options_.prefix + name};
    absl::StatusOr<std::string> object = Send(request);
    if (!IsAccessDenied(object.status())) return object;
    // A server hides that an object is missing from those who may not list it. Ceph also does so
    // if a policy allows listing only below a prefix. Only a listing that succeeds proves absence.
    const absl::StatusOr<std::vector<std::string>> listed = ListPages(name, "", &S3Listing::keys);
    if (absl::IsUnavailable(listed.status())) return listed.status();
    if (!listed.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          object.status().message(), "; listing is refused too, so allow s3:GetObject and ",
          "s3:ListBucket for the prefix ", options_.prefix, "*"));
    }
    if (std::ranges::contains(*listed, name)) return Send(request);  // it may be new
    return absl::NotFoundError(
        absl::StrCat("s3://", options_.bucket, "/", request.key, " does not exist"));
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& prefix) override {
    return ListPages(prefix, "", &S3Listing::keys, options_.hides_cold_objects);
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
                                                     std::vector<std::string> S3Listing::*part,
                                                     bool hides_cold_objects = false) {
    std::vector<std::string> names;
    std::string token;
    do {
      const std::string query = absl::StrCat(
          token.empty() ? "" : absl::StrCat("continuation-token=", UriEncoded(token, false), "&"),
          delimiter, "list-type=2&prefix=", UriEncoded(options_.prefix + prefix, false));
      STELE_TRY_ASSIGN(const std::string xml, Send({"GET", "", query}));
      STELE_TRY_ASSIGN(const S3Listing page, ParseS3Listing(xml));
      for (const std::string& key : page.*part) {
        if (hides_cold_objects && std::ranges::contains(page.cold_keys, key) &&
            !key.starts_with(options_.prefix + kLineageFolder)) {
          continue;
        }
        if (key.starts_with(options_.prefix)) names.push_back(key.substr(options_.prefix.size()));
      }
      if (!token.empty() && page.next_token == token) {
        return absl::UnavailableError("the server repeats a page of the bucket listing");
      }
      token = page.next_token;
    } while (!token.empty());
    std::ranges::sort(names);
    return names;
  }

  absl::StatusOr<std::string> Send(const S3Request& request) {
    const absl::Time give_up = server::MonotonicNow() + kOutageMax;
    for (int attempt = 1;; ++attempt) {
      absl::StatusOr<std::string> response = SendOnce(request);
      if (response.ok()) has_answered_ = true;
      if (!absl::IsUnavailable(response.status()) || options_.is_cancelled()) return response;
      if (attempt >= options_.attempts) {
        // A server that has never answered is more likely a mistyped endpoint.
        if (!options_.on_outage || !has_answered_ || server::MonotonicNow() > give_up) {
          return response;
        }
        if (attempt == options_.attempts) options_.on_outage(response.status());
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(25 << std::min(attempt, 6)));
    }
  }

  // The URL and the headers.
  curl::Request Address(const S3Request& request, const S3Credentials& keys) const {
    const std::string region = uses_default_region_ ? kDefaultRegion : options_.region;
    const std::string endpoint =
        options_.endpoint.empty() ? AwsEndpoint("s3", region) : options_.endpoint;
    const std::string scheme = endpoint.substr(0, endpoint.find("://") + 3);
    // A bucket with a dot does not match AWS's wildcard certificate.
    const bool is_in_host =
        options_.is_virtual_hosted ||
        (options_.endpoint.empty() && options_.bucket.find('.') == std::string::npos);
    const std::string host = absl::StrCat(
        is_in_host ? options_.bucket + "." : "",
        absl::StripSuffix(endpoint.substr(scheme.size()), scheme == "http://" ? ":80" : ":443"));
    const std::string path =
        absl::StrCat(is_in_host ? "" : "/" + options_.bucket, "/", UriEncoded(request.key, true));
    RequestToSign plain{request.method, path, request.query, {{"host", host}}, request.body};
    if (!request.body.empty()) AddUploadHeaders(&plain);
    if (request.is_conditional) plain.headers["if-none-match"] = "*";
    return {
        .url = absl::StrCat(scheme, host, path, request.query.empty() ? "" : "?", request.query),
        .headers = SignedHeaders(std::move(plain), keys, region, absl::Now())};
  }

  void AddUploadHeaders(RequestToSign* request) const {
    auto& headers = request->headers;
    headers["content-type"] = "application/octet-stream";
    const std::string md5 = Md5Of(request->body);
    headers[md5.empty() ? "x-amz-checksum-sha256" : "content-md5"] =
        absl::Base64Escape(md5.empty() ? Sha256Of(request->body) : md5);
    const std::string& encryption = options_.encryption;
    if (encryption.empty()) return;
    const bool is_key = encryption != "AES256" && !encryption.starts_with("aws:kms");
    headers["x-amz-server-side-encryption"] = is_key ? "aws:kms" : encryption;
    if (is_key) headers["x-amz-server-side-encryption-aws-kms-key-id"] = encryption;
  }

  absl::StatusOr<std::string> SendOnce(const S3Request& request) {
    STELE_TRY_ASSIGN(const S3Credentials keys, credentials_.Get());
    STELE_TRY_ASSIGN(std::unique_ptr<curl::Client> client, TakeClient());
    std::string body;
    SetOptions(*client, request);
    curl::Request addressed = Address(request, keys);
    const auto append = [&body](std::string_view bytes) {
      return body.append(bytes).size() <= kObjectBytesMax;
    };
    const auto [result, status, summary, detail] =
        client->Perform({.url = std::move(addressed.url),
                         .headers = std::move(addressed.headers),
                         .ca_file = options_.ca_file,
                         .speed_min = 1024,
                         .stall = kStall,
                         .on_data = append,
                         .on_tick = [this] { return !options_.is_cancelled(); }});
    GiveBack(std::move(client));
    const std::string what = absl::StrCat(request.key.empty() ? "LIST" : request.method, " s3://",
                                          options_.bucket, "/", request.key, ": ");
    if (result == CURLE_PEER_FAILED_VERIFICATION) {
      return absl::FailedPreconditionError(absl::StrCat(what, detail, "; see --s3-ca-file"));
    }
    if (result != CURLE_OK) return absl::UnavailableError(what + detail);
    if (status / 100 == 2) return body;
    const std::string code = S3ErrorCode(body);
    absl::Status refusal(OnRefusal(request, status, code),
                         absl::StrCat(what, "HTTP ", status, code.empty() ? "" : " ", code,
                                      MessageOf(body, keys), AdviceFor(code, status)));
    if (status == 403 && code == "AccessDenied") refusal.SetPayload(kAccessDeniedPayload, {});
    return refusal;
  }

  absl::StatusCode OnRefusal(const S3Request& request, std::int64_t status,
                             const std::string& code) {
    if (code == "NoSuchKey") return absl::StatusCode::kNotFound;
    if (code == "InvalidObjectState") return absl::StatusCode::kDataLoss;
    if (status == 412) return absl::StatusCode::kAlreadyExists;
    if (status == 501 && request.is_conditional) return absl::StatusCode::kUnimplemented;
    const bool is_wrong_region = status == 301 || code == "AuthorizationHeaderMalformed";
    const bool has_new_keys =
        (status == 400 || status == 403) && code != "AccessDenied" && credentials_.Forget();
    // A 404 without a code is a proxy's, and says nothing about the object.
    const bool may_pass =
        status >= 500 || status == 429 || status == 408 || status == 307 ||
        (status == 404 && code.empty()) || code == "RequestTimeout" || code == "OperationAborted" ||
        code == "ConditionalRequestConflict" || (has_new_keys && code == "ExpiredToken") ||
        (is_wrong_region && options_.is_region_guessed && !uses_default_region_.exchange(true));
    return may_pass ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition;
  }

  static void SetOptions(curl::Client& client, const S3Request& request) {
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
  CredentialSource credentials_{&options_};
  std::atomic<bool> has_answered_ = false;
  std::atomic<bool> uses_default_region_ = false;
  std::mutex mutex_;
  std::vector<std::unique_ptr<curl::Client>> idle_;  // guarded by mutex_
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStorage>> OpenS3Storage(S3Options options) {
  if (!curl::LoadCurl().ok()) return curl::LoadCurl().status();
  return std::make_unique<S3Storage>(std::move(options));
}

}  // namespace stele::archive
