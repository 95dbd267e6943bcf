#include "src/server/api/lock.h"

#include <memory>
#include <utility>
#include <variant>

#include "proto/lock.pb.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/headers.h"
#include "src/server/rpc/queue_keys.h"

namespace stele::server {
namespace {

namespace pb = v3lockpb;
using CallPtr = std::shared_ptr<Call>;

void Grant(const QueueEntry& entry) {
  pb::LockResponse response;
  FillHeader(*entry.ports().client.facts, entry.head_revision(), response.mutable_header());
  response.set_key(entry.key());
  entry.call().Reply(response.SerializeAsString());
}

// The key's name is the same for every lock of one lease, and the entry may commit after the client
// has given up, unlocked elsewhere and locked again. So it deletes only a key that existed while
// the call was open.
void Unlock(Proposer* proposer, const NodeFacts* facts, const CallPtr& call, const std::string& key,
            stelepb::Command command) {
  const bool compares = command.has_txn();
  proposer->ProposeFor(call, &command, [=](const storage::CommandResult& result) {
    // A user who may write the key but not read it can unlock too, and cannot lock.
    if (compares && absl::IsPermissionDenied(result.status)) {
      return Unlock(proposer, facts, call, key, DeleteKey(key));
    }
    if (!result.status.ok()) return call->Finish(result.status);
    if (compares && !std::get<etcdserverpb::TxnResponse>(result.response).succeeded()) {
      return Unlock(proposer, facts, call, key, DeleteIfCreatedBy(key, result.revision));
    }
    pb::UnlockResponse response;
    FillHeader(*facts, result.revision, response.mutable_header());
    call->Reply(response.SerializeAsString());
  });
}

}  // namespace

void AddLockMethods(const QueuePorts& ports, MethodRows* rows) {
  rows->AddUnary<pb::LockRequest>(
      "/v3lockpb.Lock/Lock", ports.client.facts,
      [ports](CallPtr call, std::unique_ptr<pb::LockRequest> request) {
        QueueEntry::Wish wish{.name = request->name(),
                              .value = "",
                              .lease = request->lease(),
                              .if_key_is_lost = absl::UnknownError("mutex: session is expired")};
        QueueEntry::Join(ports, std::move(call), std::move(wish), Grant);
      });
  rows->AddUnary<pb::UnlockRequest>(
      "/v3lockpb.Lock/Unlock", ports.client.facts,
      [ports = ports.client](const CallPtr& call, std::unique_ptr<pb::UnlockRequest> request) {
        const std::string& key = request->key();
        if (key.empty()) return call->Finish(EmptyKeyError());
        Unlock(ports.proposer, ports.facts, call, key,
               DeleteIfCreatedBy(key, ports.reader->Serializable()->current_revision()));
      });
}

}  // namespace stele::server
