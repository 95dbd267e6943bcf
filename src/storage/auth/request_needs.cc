#include "src/storage/auth/request_needs.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "src/storage/auth/auth_errors.h"

namespace stele::storage {

namespace pb = etcdserverpb;

namespace {

void AddNeeds(const google::protobuf::RepeatedPtrField<pb::RequestOp>& operations,
              RequestNeeds* needs) {
  for (const pb::RequestOp& operation : operations) {
    switch (operation.request_case()) {
      case pb::RequestOp::kRequestRange:
        AddNeeds(operation.request_range(), needs);
        break;
      case pb::RequestOp::kRequestPut:
        AddNeeds(operation.request_put(), needs);
        break;
      case pb::RequestOp::kRequestDeleteRange:
        AddNeeds(operation.request_delete_range(), needs);
        break;
      case pb::RequestOp::kRequestTxn:
        AddNeeds(operation.request_txn(), needs);
        break;
      case pb::RequestOp::REQUEST_NOT_SET:
        break;  // refused as an empty operation, or of a kind that we do not know either
    }
  }
}

absl::Status CheckKeysOf(const AuthState& auth, const stelepb::Caller& caller, KeyAccess access,
                         std::vector<std::int64_t> leases, const KeysOfLease& keys_of_lease) {
  // A lease may have thousands of keys, and a transaction may name it a thousand times.
  if (leases.empty() || auth.CheckRoot(caller).ok()) return absl::OkStatus();
  std::ranges::sort(leases);
  leases.erase(std::unique(leases.begin(), leases.end()), leases.end());
  for (const std::int64_t lease : leases) {
    for (std::optional<std::string> from = ""; from;) {
      absl::StatusOr<KeyPage> page = keys_of_lease(lease, *from);
      if (!page.ok()) return page.status();
      std::vector<KeyNeed> needs;
      needs.reserve(page->keys.size());
      for (const std::string& key : page->keys) needs.push_back({access, key, {}});
      if (absl::Status refused = auth.CheckKeys(caller, needs); !refused.ok()) return refused;
      // The keys up to the end of a grant need no look, however many they are.
      from = page->next ? auth.FirstDenied(caller, access, *std::move(page->next)) : std::nullopt;
    }
  }
  return absl::OkStatus();
}

}  // namespace

void AddNeeds(const pb::RangeRequest& request, RequestNeeds* needs) {
  needs->Read(request.key(), request.range_end());
}

void AddNeeds(const pb::PutRequest& request, RequestNeeds* needs) {
  needs->Write(request.key(), {});
  if (request.prev_kv()) needs->Read(request.key(), {});
  // Who owns the lease decides when the key goes: whoever can end it must be able to end its keys.
  if (request.lease() != 0) needs->written_leases.push_back(request.lease());
}

void AddNeeds(const pb::DeleteRangeRequest& request, RequestNeeds* needs) {
  needs->Write(request.key(), request.range_end());
  if (request.prev_kv()) needs->Read(request.key(), request.range_end());
}

void AddNeeds(const pb::TxnRequest& request, RequestNeeds* needs) {
  for (const pb::Compare& compare : request.compare()) {
    needs->Read(compare.key(), compare.range_end());
  }
  AddNeeds(request.success(), needs);
  AddNeeds(request.failure(), needs);
}

void AddNeeds(const pb::WatchCreateRequest& request, RequestNeeds* needs) {
  needs->Read(request.key(), request.range_end());
}

absl::Status CheckNeeds(const AuthState& auth, const stelepb::Caller& caller,
                        const RequestNeeds& needs, const KeysOfLease& keys_of_lease) {
  if (!auth.enabled()) return absl::OkStatus();
  absl::Status status = auth.CheckKeys(caller, needs.keys);
  if (status.ok()) {
    status = CheckKeysOf(auth, caller, KeyAccess::kRead, needs.read_leases, keys_of_lease);
  }
  if (status.ok()) {
    status = CheckKeysOf(auth, caller, KeyAccess::kWrite, needs.written_leases, keys_of_lease);
  }
  return status;
}

absl::Status CheckCommand(const AuthState& auth, const stelepb::Command& command,
                          const KeysOfLease& keys_of_lease) {
  const stelepb::Caller& caller = command.caller();
  if (!auth.enabled() || caller.server()) return absl::OkStatus();
  RequestNeeds needs;
  switch (command.operation_case()) {
    case stelepb::Command::kPut:
      AddNeeds(command.put(), &needs);
      break;
    case stelepb::Command::kDeleteRange:
      AddNeeds(command.delete_range(), &needs);
      break;
    case stelepb::Command::kTxn:
      AddNeeds(command.txn(), &needs);
      break;
    case stelepb::Command::kLeaseRevoke:
      needs.written_leases.push_back(command.lease_revoke().id());
      break;
    case stelepb::Command::kLeaseGrant:
      return auth.CheckUser(caller);
    // Members say of themselves that they ask; nobody else has business with these.
    case stelepb::Command::kMemberAttributes:
    case stelepb::Command::kStateCheck:
      return absl::OkStatus();
    default:
      return auth.CheckRoot(caller);
  }
  return CheckNeeds(auth, caller, needs, keys_of_lease);
}

}  // namespace stele::storage
