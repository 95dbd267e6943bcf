#include "src/server/api/delete_limit.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/mvcc/key_interval.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using Deletes = std::vector<const pb::DeleteRangeRequest*>;
using Operations = google::protobuf::RepeatedPtrField<pb::RequestOp>;

void AddRangeDeletes(const Operations& operations, Deletes* deletes) {
  for (const pb::RequestOp& operation : operations) {
    if (!operation.request_delete_range().range_end().empty()) {
      deletes->push_back(&operation.request_delete_range());
    } else if (operation.has_request_txn()) {
      AddRangeDeletes(operation.request_txn().success(), deletes);
      AddRangeDeletes(operation.request_txn().failure(), deletes);
    }
  }
}

// Both branches of a transaction are checked, because only apply knows which one is taken.
std::array<Deletes, 2> DeletesByBranch(const stelepb::Command& command) {
  Deletes success;
  Deletes failure;
  if (!command.delete_range().range_end().empty()) success.push_back(&command.delete_range());
  AddRangeDeletes(command.txn().success(), &success);
  AddRangeDeletes(command.txn().failure(), &failure);
  return {std::move(success), std::move(failure)};
}

absl::Status TooManyKeysError(std::uint64_t keys_max) {
  return absl::InvalidArgumentError(absl::StrCat(
      "stele: the delete covers more than ", keys_max,
      " keys (--stele-max-delete-keys); split it into requests for narrower ranges, such as longer "
      "prefixes. `stele get KEY RANGE_END --count-only -w fields` counts the keys of a range"));
}

absl::Status CheckBranch(const storage::ReadView& view, Deletes deletes, std::uint64_t keys_max) {
  std::ranges::sort(deletes, [](const auto* a, const auto* b) { return a->key() < b->key(); });
  std::string counted_until;
  std::uint64_t keys_left = keys_max;
  for (const pb::DeleteRangeRequest* request : deletes) {
    const storage::KeyInterval rest(std::max(request->key(), counted_until), request->range_end());
    if (rest.IsEmpty()) continue;
    const absl::StatusOr<std::int64_t> count =
        view.CountRange(rest.begin(), request->range_end(), keys_left);
    if (!count.ok() && !absl::IsCancelled(count.status())) return count.status();
    if (!count.ok() || std::cmp_greater(*count, keys_left)) return TooManyKeysError(keys_max);
    if (rest.unbounded()) break;
    keys_left -= static_cast<std::uint64_t>(*count);
    counted_until = rest.end();
  }
  return absl::OkStatus();
}

}  // namespace

bool DeletesRange(const stelepb::Command& command) {
  return !std::ranges::all_of(DeletesByBranch(command), &Deletes::empty);
}

absl::Status CheckDeletedKeys(const storage::ReadView& view, const stelepb::Command& command,
                              std::uint64_t keys_max) {
  for (Deletes& deletes : DeletesByBranch(command)) {
    STELE_TRY(CheckBranch(view, std::move(deletes), keys_max));
  }
  return absl::OkStatus();
}

}  // namespace stele::server
