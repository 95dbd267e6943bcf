#include "src/base/curl/client.h"

#include <openssl/ssl.h>
#include <unistd.h>

#include <array>
#include <cstdlib>

namespace stele::curl {
namespace {

using Long = long;  // NOLINT(google-runtime-int): libcurl's type

std::size_t OnData(char* bytes, std::size_t /*one*/, std::size_t size, void* request) {
  return static_cast<Request*>(request)->on_data({bytes, size}) ? size : 0;
}

int OnTick(void* request, curl_off_t /*unused*/, curl_off_t /*unused*/, curl_off_t /*unused*/,
           curl_off_t /*unused*/) {
  return static_cast<Request*>(request)->on_tick() ? 0 : 1;
}

int OnCertificate(X509_STORE_CTX* context, void* request) {
  if (static_cast<Request*>(request)->verify_server(context)) return 1;
  X509_STORE_CTX_set_error(context, X509_V_ERR_CERT_REJECTED);
  return 0;
}

CURLcode OnTlsContext(CURL* /*handle*/, void* opaque, void* request) {
  auto* const context = static_cast<SSL_CTX*>(opaque);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context, OnCertificate, request);
  static_cast<Request*>(request)->prepare_tls(context);
  return CURLE_OK;
}

// The static programs run on systems other than the one that built libcurl. Null if there is none.
const char* SystemCaBundle() {
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    if (access(path, R_OK) == 0) return path;
  }
  return nullptr;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Client::Create() {
  const absl::StatusOr<CurlLibrary>& library = LoadCurl();
  if (!library.ok()) return library.status();
  CURL* const handle = library->init();
  if (handle == nullptr) return absl::UnavailableError("libcurl cannot start a request");
  return std::unique_ptr<Client>(new Client(*library, handle));
}

Client::~Client() { library_.cleanup(handle_); }

Outcome Client::Perform(Request request) {
  curl_slist* headers = nullptr;
  for (const std::string& each : request.headers) headers = library_.append(headers, each.c_str());
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const char* ca_file = std::getenv("SSL_CERT_FILE");
  if (!request.ca_file.empty()) ca_file = request.ca_file.c_str();
  if (ca_file == nullptr || *ca_file == 0) ca_file = SystemCaBundle();
  if (ca_file != nullptr) Set(CURLOPT_CAINFO, ca_file);
  // NOLINTNEXTLINE(concurrency-mt-unsafe): as above
  const char* const ca_directory = std::getenv("SSL_CERT_DIR");
  if (ca_directory != nullptr && *ca_directory != 0) Set(CURLOPT_CAPATH, ca_directory);
  std::array<char, CURL_ERROR_SIZE> detail{};
  Set(CURLOPT_URL, request.url.c_str());
  Set(CURLOPT_PROTOCOLS_STR, "http,https");
  Set(CURLOPT_HTTPHEADER, headers);
  Set(CURLOPT_NOSIGNAL, Long{1});
  Set(CURLOPT_ERRORBUFFER, detail.data());
  Set(CURLOPT_LOW_SPEED_LIMIT, Long{request.speed_min});
  Set(CURLOPT_LOW_SPEED_TIME, Long{absl::ToInt64Seconds(request.stall)});
  Set(CURLOPT_WRITEFUNCTION, OnData);
  Set(CURLOPT_WRITEDATA, &request);
  Set(CURLOPT_NOPROGRESS, Long{0});
  Set(CURLOPT_XFERINFOFUNCTION, OnTick);
  Set(CURLOPT_XFERINFODATA, &request);
  CURLcode code = CURLE_OK;
  if (request.verify_server) {
    // Fails if libcurl has another TLS library, and nothing would check the server then.
    code = library_.set(handle_, CURLOPT_SSL_CTX_FUNCTION, OnTlsContext);
    Set(CURLOPT_SSL_CTX_DATA, &request);
    Set(CURLOPT_SSL_VERIFYPEER, Long{0});
    Set(CURLOPT_SSL_VERIFYHOST, Long{0});
    // Neither the connection nor its session may outlive the request that verified it.
    Set(CURLOPT_FORBID_REUSE, Long{1});
    Set(CURLOPT_SSL_SESSIONID_CACHE, Long{0});
  }
  if (code == CURLE_OK) code = library_.perform(handle_);
  const char* const summary = library_.error_text(code);
  Outcome outcome = {code, HttpStatus(), summary, detail[0] != 0 ? detail.data() : summary};
  library_.reset(handle_);
  library_.free_list(headers);
  return outcome;
}

std::int64_t Client::HttpStatus() const {
  Long status = 0;
  library_.get_info(handle_, CURLINFO_RESPONSE_CODE, &status);
  return status;
}

std::int64_t Client::ContentLength() const {
  curl_off_t length = -1;
  library_.get_info(handle_, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
  return length;
}

}  // namespace stele::curl
