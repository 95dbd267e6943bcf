// Keeps the certificates of `stele cert revoke` out of new connections and ends their open ones.
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <unordered_set>

#include "src/base/pki/revocations.h"

namespace stele::server {

class RevocationGate {
 public:
  // One connection. It must be destroyed before its socket is closed.
  class Entry {
   public:
    // If `client` is already revoked, the caller refuses the handshake.
    Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client, std::string issuer,
          int fd);
    ~Entry();
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    bool is_revoked() const { return is_revoked_; }

   private:
    friend class RevocationGate;

    // False if it was closed before.
    bool Close();

    const std::shared_ptr<RevocationGate> gate_;
    const pki::ClientIdentity client_;
    const std::string issuer_;
    const int fd_;
    std::atomic<bool> is_revoked_ = false;
  };

  // On return, nothing more is read from or sent to a connection that `revoked` covers.
  void Update(pki::Revocations revoked);
  // Ends the connections from CAs that were `trusted` in an earlier call and are not now, except
  // those of the IDs that have `renewed`, whose holders could connect again anyway.
  void FollowRotation(const std::set<std::string>& trusted, const std::set<std::string>& renewed);

 private:
  std::mutex mutex_;  // guards what follows
  pki::Revocations revoked_;
  std::set<std::string> issuers_;  // all that were trusted
  std::unordered_set<Entry*> entries_;
};

}  // namespace stele::server
