#include "src/server/tls/revocation_gate.h"

#include <sys/socket.h>

#include <utility>

#include "spdlog/spdlog.h"

namespace stele::server {

RevocationGate::Entry::Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client,
                             std::string issuer, int fd)
    : gate_(std::move(gate)), client_(std::move(client)), issuer_(std::move(issuer)), fd_(fd) {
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

void RevocationGate::Update(pki::Revocations revoked) {
  const std::lock_guard lock(mutex_);
  if (revoked == revoked_) return;
  revoked_ = std::move(revoked);
  int closed = 0;
  for (Entry* entry : entries_) {
    if (revoked_.Covers(entry->client_) && entry->Close()) ++closed;
  }
  if (closed > 0) spdlog::info("closed {} connection(s) of revoked certificates", closed);
}

void RevocationGate::FollowRotation(const std::set<std::string>& trusted,
                                    const std::set<std::string>& renewed) {
  const std::lock_guard lock(mutex_);
  issuers_.insert(trusted.begin(), trusted.end());
  int closed = 0;
  for (Entry* entry : entries_) {
    const bool is_dropped = issuers_.contains(entry->issuer_) && !trusted.contains(entry->issuer_);
    if (is_dropped && !renewed.contains(entry->client_.id) && entry->Close()) ++closed;
  }
  if (closed > 0) spdlog::info("closed {} connection(s) of certificates from a dropped CA", closed);
}

}  // namespace stele::server
