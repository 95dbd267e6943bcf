#include "src/fleet/update/download.h"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/base/curl/client.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"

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
    STELE_TRY_ASSIGN(const auto created, curl::Client::Create());
    curl::Client& client = *created;
    client.Set(CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
    client.Set(CURLOPT_FOLLOWLOCATION, 1L);
    client.Set(CURLOPT_MAXREDIRS, 10L);
    client.Set(CURLOPT_FAILONERROR, 1L);
    client.Set(CURLOPT_CONNECTTIMEOUT, 30L);
    client.Set(CURLOPT_RESUME_FROM_LARGE, static_cast<curl_off_t>(start_));
    const auto append = [this, &client](std::string_view bytes) {
      failure_ = Append(bytes.data(), bytes.size(), client.ContentLength());
      return failure_.ok();
    };
    const auto report = [this, &client] { return ReportProgress(client.ContentLength()); };
    const auto [result, code, summary, detail] = client.Perform(
        {.url = url, .stall = absl::Minutes(1), .on_data = append, .on_tick = report});
    if (!failure_.ok()) return failure_;
    if (start_ > 0 && (result == CURLE_RANGE_ERROR || code == 416)) {
      return absl::OutOfRangeError("the server cannot continue the download");
    }
    if (result == CURLE_OK) return absl::OkStatus();
    const std::string message = "cannot download the bundle: " + detail;
    const bool is_final = (code / 100 == 4 && code != 408 && code != 429) ||
                          result == CURLE_UNSUPPORTED_PROTOCOL || result == CURLE_URL_MALFORMAT ||
                          result == CURLE_PEER_FAILED_VERIFICATION;
    return is_final ? absl::FailedPreconditionError(message + "; check --bundle")
                    : absl::UnavailableError(message);
  }

  int64_t size() const { return start_ + received_; }

 private:
  bool ReportProgress(int64_t length) {
    const bool is_known = length > 0 && length <= INT64_MAX - start_;
    if (on_progress_(size(), is_known ? start_ + length : 0)) return true;
    failure_ = absl::CancelledError("the download was stopped");
    return false;
  }

  absl::Status Append(const char* data, size_t size, int64_t length) {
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
  const Descriptor owner(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!owner) return file_error();
  const int file = owner.get();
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
  return status;
}

}  // namespace stele::fleet::update
