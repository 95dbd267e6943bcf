#include "src/fleet/update/download.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace stele::fleet::update {
namespace {

constexpr int64_t kKeptFree = 256 << 20;

// One request for the rest of the file.
class Fetch {
 public:
  Fetch(int file, const std::string& path, const DownloadProgress& on_progress)
      : file_(file), path_(path), on_progress_(on_progress), start_(lseek(file, 0, SEEK_END)) {}

  // OutOfRange: the server cannot continue from the file's end.
  absl::Status Run(const std::string& url) {
    CURL* curl = curl_.get();
    if (curl == nullptr) return absl::UnavailableError("libcurl could not start");
    std::array<char, CURL_ERROR_SIZE> error = {};
    curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(curl, CURLOPT_MAXREDIRS, 10L);
    curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, 30L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, 60L);
    curl_easy_setopt(curl, CURLOPT_RESUME_FROM_LARGE, static_cast<curl_off_t>(start_));
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error.data());
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, OnData);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, this);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, OnTick);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, this);
    const CURLcode result = curl_easy_perform(curl);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, nullptr);
    long code = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &code);
    if (!failure_.ok()) return failure_;
    if (start_ > 0 && (result == CURLE_RANGE_ERROR || code == 416)) {
      return absl::OutOfRangeError("the server cannot continue the download");
    }
    if (result == CURLE_OK) return absl::OkStatus();
    const std::string message = absl::StrCat(
        "cannot download the bundle: ", error[0] != 0 ? error.data() : curl_easy_strerror(result));
    const bool is_final = (code / 100 == 4 && code != 408 && code != 429) ||
                          result == CURLE_UNSUPPORTED_PROTOCOL || result == CURLE_URL_MALFORMAT ||
                          result == CURLE_PEER_FAILED_VERIFICATION;
    return is_final ? absl::FailedPreconditionError(message + "; check --bundle")
                    : absl::UnavailableError(message);
  }

  int64_t size() const { return start_ + received_; }

 private:
  static size_t OnData(char* data, size_t /*one*/, size_t size, void* context) {
    auto& fetch = *static_cast<Fetch*>(context);
    fetch.failure_ = fetch.Append(data, size);
    return fetch.failure_.ok() ? size : 0;
  }

  static int OnTick(void* context, curl_off_t length, curl_off_t /*unused*/, curl_off_t /*unused*/,
                    curl_off_t /*unused*/) {
    auto& fetch = *static_cast<Fetch*>(context);
    const bool is_known = length > 0 && length <= INT64_MAX - fetch.start_;
    if (fetch.on_progress_(fetch.size(), is_known ? fetch.start_ + length : 0)) return 0;
    fetch.failure_ = absl::CancelledError("the download was stopped");
    return 1;
  }

  absl::Status Append(const char* data, size_t size) {
    curl_off_t length = 0;
    curl_easy_getinfo(curl_.get(), CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    const int64_t needed = std::max<int64_t>(length - received_, static_cast<int64_t>(size));
    struct statvfs disk = {};
    const bool is_measured = fstatvfs(file_, &disk) == 0;
    const auto available = static_cast<int64_t>(disk.f_bavail * disk.f_frsize);
    if (is_measured && available - kKeptFree < needed) {
      return absl::FailedPreconditionError(
          absl::StrCat("the disk is too full for ", path_, ": it has ", available >> 20,
                       " MiB free, the download needs ", (needed >> 20) + 1, " MiB, and ",
                       kKeptFree >> 20, " MiB must stay free; make room and resume"));
    }
    while (size > 0) {
      const ssize_t written = write(file_, data, size);
      if (written < 0) {
        return absl::FailedPreconditionError(
            absl::StrCat("cannot write ", path_, ": ", std::generic_category().message(errno)));
      }
      data += written;
      size -= static_cast<size_t>(written);
      received_ += written;
    }
    return absl::OkStatus();
  }

  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_ = {curl_easy_init(),
                                                                     curl_easy_cleanup};
  const int file_;
  const std::string& path_;
  const DownloadProgress& on_progress_;
  const int64_t start_;
  int64_t received_ = 0;
  absl::Status failure_;
};

}  // namespace

absl::Status Download(const std::string& url, const std::string& path,
                      const DownloadProgress& on_progress) {
  const auto file_error = [&path] {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot write ", path, ": ", std::generic_category().message(errno)));
  };
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return file_error();
  absl::Status status;
  // Tries again at once for as long as each request gets further than all before it.
  int64_t furthest = lseek(file, 0, SEEK_END);
  while (true) {
    Fetch fetch(file, path, on_progress);
    status = fetch.Run(url);
    if (absl::IsOutOfRange(status) && ftruncate(file, 0) == 0) continue;
    if (!absl::IsUnavailable(status) || fetch.size() <= furthest) break;
    furthest = fetch.size();
  }
  if (status.ok() && fsync(file) != 0) status = file_error();
  close(file);
  return status;
}

}  // namespace stele::fleet::update
