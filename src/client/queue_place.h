// A place in a queue of sessions: what locks and elections have in common. Not a public interface.
//
// Whoever queues has the key `<name>/<lease id in hexadecimal>`, which hangs on its session's
// lease; the keys' create revisions are the order, and the oldest key's owner has the turn. Other
// clients of etcd use the same scheme, and the servers' Lock and Election services do, too.
//
// One thread at a time.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/rpc.pb.h"
#include "src/client/requests.h"
#include "src/client/session.h"

namespace stele::client {

class TxnBuilder;

class QueuePlace {
 public:
  QueuePlace(Session& session, const std::string& name);

  // Takes a place at the end of the queue with `value` in it, or keeps the place that this session
  // has already; see `value_in_place`. Answers whether the turn has come.
  // It rewrites a key that is there, so that a removal by an earlier call, which may still be under
  // way, has no effect. Only a caller whose lease no other call has used can do without that.
  absl::StatusOr<bool> Enter(const std::string& value, bool rewrites = true);
  // The same after the caller has written key(). That only reads, so it outlasts an outage.
  absl::StatusOr<bool> Adopt(const std::string& value);

  // Waits until the turn has come. Checks at the end that the place is still there. Errors:
  // DeadlineExceeded; the session's failure when that ends first; NotFound when the place was
  // taken away.
  absl::Status WaitForTurn(absl::Time deadline);

  // Waits until the place is deleted or the session is over, and returns which.
  absl::Status WaitUntilLost();

  // Gives the place back; no error when it is gone.
  absl::Status Leave();

  // Gives up a wait, and leaves the key to a later call that has entered with the same lease.
  // Returns true, and keeps the place, if the turn has come meanwhile: another call with this lease
  // may have been granted it.
  absl::StatusOr<bool> Withdraw();

  const std::string& key() const { return key_; }
  int64_t create_revision() const { return create_revision_; }  // 0 without a place
  int64_t turn_revision() const { return turn_revision_; }      // the store's when the turn came
  const std::string& value_in_place() const { return value_in_place_; }

  // Holds as long as this place does: for txns that must not happen without it.
  etcdserverpb::Compare StillThere() const;

  // All keys of the queue of that name.
  static KeyRange KeysOf(const std::string& name);

 private:
  // Deletes the key unless it was written after `mod_revision_`.
  TxnBuilder Removal() const;
  // Whether a read of the key has found this place.
  bool IsIn(const etcdserverpb::RangeResponse& own) const;
  // The same when the turn has come. If another call has written the key since this one, it is
  // rewritten, so that a removal by that call has no effect.
  absl::StatusOr<bool> Keep(const etcdserverpb::RangeResponse& own);
  // Waits until `key`, which existed at `revision`, may have been deleted.
  absl::Status WaitForDeletion(const std::string& key, int64_t revision, absl::Time deadline);
  // The reason of a wait's end, when that is the session's.
  absl::Status Explained(const absl::Status& status) const;

  Session& session_;
  const KeyRange queue_;
  const std::string key_;
  int64_t create_revision_ = 0;
  int64_t mod_revision_ = 0;
  int64_t turn_revision_ = 0;
  std::string value_in_place_;
};

}  // namespace stele::client
