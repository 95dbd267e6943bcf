#include "bench/paths/cold_list.h"

#include <span>
#include <vector>

#include "bench/load/collecting_call.h"
#include "bench/load/kube_list_check.h"
#include "bench/load/kube_objects.h"
#include "bench/paths/one_member.h"
#include "bench/paths/session_pair.h"
#include "src/raft/check.h"

namespace stele::paths {
namespace {

constexpr std::size_t kColdObjects = 500;
constexpr std::size_t kColdObjectBytes = 4096;
constexpr std::size_t kColdWritesPerTxn = 20;

// Returns the framed response.
std::string Ask(SessionPair* pair, std::string_view path,
                const google::protobuf::MessageLite& request) {
  const std::string framed = load::FrameGrpcMessage(request.SerializeAsString());
  load::CollectingCall call;
  pair->client().Start(&call, path, framed);
  pair->Exchange();
  STELE_CHECK(call.ended() && call.status().ok());
  return std::string(call.framed());
}

// Writes every object twice in random order, and flushes the store.
void WriteToDisk(const std::string& dir, load::KubeObjects* objects) {
  OneMember member(dir);
  SessionPair pair(member.methods(), &member, [&member] { member.RunRooms(); });
  for (int pass = 0; pass < 2; ++pass) {
    const std::vector<std::size_t> order = objects->RandomOrder();
    for (std::size_t first = 0; first < order.size(); first += kColdWritesPerTxn) {
      Ask(&pair, "/etcdserverpb.KV/Txn",
          objects->Rewrite(std::span(order).subspan(first, kColdWritesPerTxn)));
    }
  }
  STELE_CHECK(member.store().engine().Flush().ok());
  // Otherwise the restart would apply the writes again, which fills the caches.
  const storage::StateMachine& machine = member.store().state_machine();
  const absl::StatusOr<raft::EntryId> durable = machine.DurableApplied();
  STELE_CHECK(durable.ok() && durable->index == machine.applied_index());
}

}  // namespace

int CountColdList(const std::string& dir) {
  static_assert(kColdObjects % kColdWritesPerTxn == 0);
  load::KubeObjects objects(kColdObjects, kColdObjectBytes, /*seed=*/1);
  WriteToDisk(dir, &objects);

  OneMember member(dir);
  SessionPair pair(member.methods(), &member, [&member] { member.RunRooms(); });
  // An empty range pays for what happens only in a member's first read.
  Ask(&pair, "/etcdserverpb.KV/Range", load::KubeObjects::RangeOf("/absent/"));
  pair.set_counted(true);
  const std::string response = Ask(&pair, "/etcdserverpb.KV/Range", load::KubeObjects::RangeOf());
  pair.set_counted(false);
  STELE_CHECK(load::CheckKubeList(objects, load::ListForm::kWhole, response).ok());
  return static_cast<int>(kColdObjects);
}

}  // namespace stele::paths
