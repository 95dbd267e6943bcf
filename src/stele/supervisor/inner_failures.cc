#include "src/stele/supervisor/inner_failures.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cstdlib>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/pki/certificate.h"
#include "src/base/sha256.h"

namespace stele::supervisor {
namespace {

constexpr char kReportVariable[] = "STELE_ROLLOUT_CHANNEL";

Descriptor ReportSocket() {
  return Descriptor(socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

sockaddr_un ReportAddress(const std::string& secret) {
  sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = {}};
  ("stele-failures-" + absl::BytesToHexString(Sha256Of(secret)))
      .copy(&address.sun_path[1], sizeof(address.sun_path) - 1);
  return address;
}

}  // namespace

absl::Status InnerFailures::Open() {
  secret_ = pki::RandomHex();
  socket_ = ReportSocket();
  const sockaddr_un address = ReportAddress(secret_);
  if (bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) {
    return absl::OkStatus();
  }
  return absl::UnknownError("cannot open a Unix socket, which --rollout needs; allow AF_UNIX");
}

std::string InnerFailures::Variable() const { return absl::StrCat(kReportVariable, "=", secret_); }

std::string InnerFailures::Recent(absl::Duration now) {
  constexpr int kReportsMax = 1000;
  std::array<char, 4096> buffer = {};
  for (int i = 0; i < kReportsMax; ++i) {
    const ssize_t size = recv(socket_.get(), buffer.data(), buffer.size(), 0);
    if (size < 0) break;
    const std::string_view report(buffer.data(), static_cast<std::size_t>(size));
    if (!report.starts_with(secret_)) continue;
    reason_ = report.substr(secret_.size());
    expires_at_ = now + absl::Seconds(10);
  }
  return now < expires_at_ ? reason_ : "";
}

void ReportToEnclosingRollout(const std::string& reason) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
  const char* const secret = std::getenv(kReportVariable);
  if (secret == nullptr) return;
  const sockaddr_un address = ReportAddress(secret);
  const std::string report = secret + reason;
  sendto(ReportSocket().get(), report.data(), report.size(), 0,
         reinterpret_cast<const sockaddr*>(&address), sizeof(address));
}

}  // namespace stele::supervisor
