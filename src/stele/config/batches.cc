#include "src/stele/config/batches.h"

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"

namespace stele::client {
namespace {

// The end of the longest batch from `begin` that should fit the default --max-request-bytes.
std::size_t EndOfBatch(const ChangePlan& plan, std::size_t begin, std::size_t keys_max) {
  constexpr std::size_t kBatchBytesMax = std::size_t{1} << 20U;
  std::size_t bytes = 0;
  std::size_t end = begin;
  for (; end < plan.changes.size() && end - begin < keys_max; ++end) {
    const KeyChange& change = plan.changes[end];
    bytes += 2 * change.key().size() + (change.after ? change.after->value().size() : 0);
    if (bytes > kBatchBytesMax && end > begin) break;
  }
  return end;
}

}  // namespace

absl::StatusOr<Batches> Batches::Split(const Caller& caller, ChangePlan plan, std::int64_t keys_max,
                                       absl::FunctionRef<void(std::int64_t)> on_checked) {
  STELE_TRY(CheckQuota(caller, plan));
  Batches batches(std::move(plan));
  auto limit = static_cast<std::size_t>(keys_max);
  while (batches.bounds_.back() < batches.plan_.changes.size()) {
    const std::size_t begin = batches.bounds_.back();
    const std::size_t end = EndOfBatch(batches.plan_, begin, limit);
    const absl::Status refusal = CheckPlan(caller, batches.Part(begin, end));
    if (refusal.ok()) {
      batches.bounds_.push_back(end);
      on_checked(static_cast<std::int64_t>(end - begin));
    } else if (!IsTooLargeForOneRevision(refusal)) {
      return refusal;
    } else if (limit = (end - begin) / 2; limit == 0) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "nothing was changed: the value of ", text::Quoted(batches.plan_.changes[begin].key()),
          " is larger than the server's --max-request-bytes"));
    }
  }
  return batches;
}

ChangePlan Batches::Part(std::size_t begin, std::size_t end) const {
  ChangePlan part;
  part.range = KeyRange::One(plan_.changes[begin].key());
  part.revision = plan_.revision;
  part.changes.assign(plan_.changes.begin() + static_cast<std::ptrdiff_t>(begin),
                      plan_.changes.begin() + static_cast<std::ptrdiff_t>(end));
  part.message = plan_.message;
  part.guards_range = false;
  return part;
}

}  // namespace stele::client
