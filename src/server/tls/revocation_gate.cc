#include "src/server/tls/revocation_gate.h"

#include <sys/socket.h>

#include <utility>

#include "spdlog/spdlog.h"

namespace stele::server {

RevocationGate::Entry::Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client,
                             int fd)
    : gate_(std::move(gate)), client_(std::move(client)), fd_(fd) {
  const std::lock_guard lock(gate_->mutex_);
  is_revoked_ = gate_->revoked_.Covers(client_);
  gate_->entries_.insert(this);
}

RevocationGate::Entry::~Entry() {
  const std::lock_guard lock(gate_->mutex_);
  gate_->entries_.erase(this);
}

void RevocationGate::Update(pki::Revocations revoked) {
  const std::lock_guard lock(mutex_);
  if (revoked == revoked_) return;
  revoked_ = std::move(revoked);
  int closed = 0;
  for (Entry* entry : entries_) {
    if (!revoked_.Covers(entry->client_) || entry->is_revoked_.exchange(true)) continue;
    // This also wakes the thread that owns the connection, which cancels its calls.
    ::shutdown(entry->fd_, SHUT_RDWR);
    ++closed;
  }
  if (closed > 0) spdlog::info("closed {} connection(s) of revoked certificates", closed);
}

}  // namespace stele::server
