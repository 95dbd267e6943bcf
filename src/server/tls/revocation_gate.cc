#include "src/server/tls/revocation_gate.h"

#include <sys/socket.h>

#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/setting_names.h"

namespace stele::server {

RevocationGate::Entry::Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client,
                             std::string issuer, absl::Time expires, int fd)
    : gate_(std::move(gate)),
      client_(std::move(client)),
      issuer_(std::move(issuer)),
      expires_(expires),
      fd_(fd) {
  const std::lock_guard lock(gate_->mutex_);
  is_revoked_ = gate_->revoked_.Covers(client_);
  gate_->entries_.insert(this);
}

RevocationGate::Entry::~Entry() {
  const std::lock_guard lock(gate_->mutex_);
  gate_->entries_.erase(this);
}

bool RevocationGate::Entry::Close() {
  if (is_revoked_.exchange(true)) return false;
  // This also wakes the thread that owns the connection, which cancels its calls.
  ::shutdown(fd_, SHUT_RDWR);
  return true;
}

void RevocationGate::Update(const pki::Registry& registry) {
  std::set<std::string> trusted;
  for (const auto* each : {&registry.authorities.current(), &registry.authorities.next()}) {
    const auto facts = pki::Describe(each->client_certificate());
    if (facts.ok()) trusted.insert(facts->name);
  }
  const std::lock_guard lock(mutex_);
  revoked_ = registry.revoked;
  issuers_.insert_range(trusted);
  renewed_until_.clear();
  for (const auto& [name, client] : registry.clients) {
    renewed_until_[pki::IdOfClientSetting(name)] = absl::FromUnixMillis(client.expires_ms());
  }
  for (const auto& [name, id] : registry.root_certificate_ids) {
    renewed_until_[id] = absl::InfiniteFuture();
  }
  const auto is_of_removed_member = [&registry](const std::string& id) {
    const auto found = registry.revocations.find(pki::kRevokedIdsPrefix + id);
    return found != registry.revocations.end() && !found->second.removed_member().empty();
  };
  int closed = 0;
  for (Entry* entry : entries_) {
    const bool is_dropped =
        !trusted.empty() && issuers_.contains(entry->issuer_) && !trusted.contains(entry->issuer_);
    const bool is_revoked =
        revoked_.Covers(entry->client_) && !is_of_removed_member(entry->client_.id);
    if ((is_dropped || is_revoked) && entry->Close()) ++closed;
  }
  if (closed > 0) {
    spdlog::info("closed {} connection(s) of revoked or replaced certificates", closed);
  }
}

void RevocationGate::Sweep(absl::Time now) {
  const std::lock_guard lock(mutex_);
  int closed = 0;
  for (Entry* entry : entries_) {
    const auto renewed = renewed_until_.find(entry->client_.id);
    const bool has_ended =
        revoked_.Covers(entry->client_) ||
        (entry->expires_ < now && (renewed == renewed_until_.end() || renewed->second < now));
    if (std::exchange(entry->is_overdue_, has_ended) && has_ended && entry->Close()) ++closed;
  }
  if (closed > 0) {
    spdlog::info("closed {} connection(s) of revoked or expired certificates", closed);
  }
}

}  // namespace stele::server
