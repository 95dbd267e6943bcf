#include "src/server/tls/peer_certificates.h"

#include <algorithm>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/url.h"
#include "src/server/tls/pem_files.h"
#include "src/server/tls/trust_rules.h"

namespace stele::server {

absl::Status PeerCertificates::Judge(const Connection& connection) {
  if (connection.complaint.empty()) return absl::OkStatus();
  if (is_enforced_) return absl::PermissionDeniedError(connection.complaint);
  if (!has_warned_.exchange(true)) {
    spdlog::warn("{}; replace it before `stele cluster finalize`", connection.complaint);
  }
  return absl::OkStatus();
}

absl::Status PeerCertificates::Enter(const std::shared_ptr<Connection>& connection) {
  const std::lock_guard lock(mutex_);
  std::erase_if(connections_, [](const auto& each) { return each.expired(); });
  connections_.push_back(connection);
  return Judge(*connection);
}

absl::Status PeerCertificates::CheckCaller(const std::string& address, const std::string& member,
                                           const std::vector<std::string>& urls) {
  const std::lock_guard lock(mutex_);
  for (const std::weak_ptr<Connection>& each : connections_) {
    const std::shared_ptr<Connection> connection = each.lock();
    if (connection == nullptr || connection->address != address) continue;
    X509* const certificate = connection->unplaced.get();
    const auto fits = [certificate](const std::string& url) {
      return IsCertificateFor(certificate, ParseUrl(url).value_or(Url()).host);
    };
    if (certificate == nullptr || std::ranges::any_of(urls, fits)) continue;
    connection->complaint = fmt::format(
        "the certificate of '{}' names neither its caller {} nor the host of member {} ({})",
        CommonNameOf(certificate), address, member, fmt::join(urls, ","));
    return Judge(*connection);
  }
  return absl::OkStatus();
}

std::vector<std::string> PeerCertificates::Complaints() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> complaints;
  for (const std::weak_ptr<Connection>& each : connections_) {
    const std::shared_ptr<Connection> connection = each.lock();
    if (connection != nullptr && !connection->complaint.empty()) {
      complaints.push_back(connection->complaint);
    }
  }
  return complaints;
}

}  // namespace stele::server
