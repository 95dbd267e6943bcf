// Keeps revoked certificates out of new connections, and ends the open connections of certificates
// that were revoked, have expired without a renewal, or come from a CA that was dropped.
// Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <unordered_set>

#include "absl/time/time.h"
#include "src/base/pki/revocations.h"

namespace stele::pki {
struct Registry;
}  // namespace stele::pki

namespace stele::server {

class RevocationGate {
 public:
  // One connection. It must be destroyed before its socket is closed.
  class Entry {
   public:
    // If `client` is already revoked, the caller refuses the handshake.
    Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client, std::string issuer,
          absl::Time expires, int fd);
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
    const absl::Time expires_;
    const int fd_;
    bool is_overdue_ = false;  // guarded by the gate's mutex
    std::atomic<bool> is_revoked_ = false;
  };

  // On return, nothing more is read from or sent to a connection whose certificate is revoked, or
  // from a CA that an earlier registry had and this one lacks. Those of a removed member's pki/root
  // are left to Sweep, because one of them may await the response to that removal.
  void Update(const pki::Registry& registry);
  // Ends the connections that are revoked or expired now, and were so in the previous call.
  void Sweep(absl::Time now);

 private:
  std::mutex mutex_;  // guards what follows
  pki::Revocations revoked_;
  std::set<std::string> issuers_;                    // all that were trusted
  std::map<std::string, absl::Time> renewed_until_;  // by ID
  std::unordered_set<Entry*> entries_;
};

}  // namespace stele::server
