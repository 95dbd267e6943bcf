#include "src/server/api/delete_limit.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/mvcc/key_interval.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using Deletes = std::vector<const pb::DeleteRangeRequest*>;
using Operations = google::protobuf::RepeatedPtrField<pb::RequestOp>;

// Keys that are counted on the thread of the reads, which takes a few milliseconds.
constexpr std::uint64_t kShortCountKeys = 10'000;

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

// Range deletes that may be applied together, and the most keys that they may cover.
struct Check {
  Deletes deletes;
  std::uint64_t keys_max = 0;
};

// Both branches of a transaction are checked, because only apply knows which one is taken.
std::vector<Check> ChecksOf(std::uint64_t keys_max, const stelepb::Command& command) {
  std::vector<Check> checks;
  if (!command.delete_range().range_end().empty()) {
    checks.push_back({{&command.delete_range()}, keys_max});
  }
  for (const Operations* branch : {&command.txn().success(), &command.txn().failure()}) {
    Deletes deletes;
    AddRangeDeletes(*branch, &deletes);
    if (!deletes.empty()) checks.push_back({std::move(deletes), keys_max});
  }
  return checks;
}

bool StoreIsWithin(const storage::ReadView& view, const Check& check) {
  const std::optional<std::uint64_t> keys = view.key_count();
  return keys && *keys <= check.keys_max;
}

absl::Status TooManyKeysError(const Check& check) {
  return absl::InvalidArgumentError(absl::StrCat(
      "stele: the delete covers more than ", check.keys_max,
      " keys (--stele-max-delete-keys);"
      " split it into requests for narrower ranges, such as longer prefixes. `stele get KEY "
      "RANGE_END --count-only -w fields` counts the keys of a range"));
}

// A key in several ranges counts once. kCancelled: it takes reading more than `read_max` keys.
absl::Status RunCheck(const storage::ReadView& view, Check check, std::uint64_t read_max) {
  if (StoreIsWithin(view, check)) return absl::OkStatus();
  std::ranges::sort(check.deletes,
                    [](const auto* a, const auto* b) { return a->key() < b->key(); });
  std::string counted_until;
  std::uint64_t keys = 0;
  for (const pb::DeleteRangeRequest* request : check.deletes) {
    const storage::KeyInterval rest(std::max(request->key(), counted_until), request->range_end());
    if (rest.IsEmpty()) continue;
    const std::uint64_t keys_left = check.keys_max - keys;
    const std::uint64_t reads_left = read_max - std::min(read_max, keys);
    const absl::StatusOr<std::int64_t> count =
        view.CountRange(rest.begin(), request->range_end(), std::min(keys_left, reads_left));
    if (absl::IsCancelled(count.status()) && keys_left <= reads_left) {
      return TooManyKeysError(check);
    }
    if (!count.ok()) return count.status();
    if (std::cmp_greater(*count, keys_left)) return TooManyKeysError(check);
    if (rest.unbounded()) break;
    keys += static_cast<std::uint64_t>(*count);
    counted_until = rest.end();
  }
  return absl::OkStatus();
}

absl::Status RunChecks(const storage::ReadView& view, std::uint64_t keys_max,
                       const stelepb::Command& command, std::uint64_t read_max) {
  for (Check& check : ChecksOf(keys_max, command)) {
    STELE_TRY(RunCheck(view, std::move(check), read_max));
  }
  return absl::OkStatus();
}

// A command between its arrival and its proposal.
struct Candidate : std::enable_shared_from_this<Candidate> {
  std::uint64_t keys_max = 0;
  Reader* reader = nullptr;
  std::shared_ptr<LargeAnswers> large_answers;
  std::shared_ptr<Call> call;
  stelepb::Command command;
  DeleteLimit::Admitted admitted;

  // Small deletes pass here, without a round trip to the leader.
  void CountBriefly(const absl::StatusOr<Reader::View>& view) {
    if (!view.ok()) return call->Finish(view.status());
    if (RunChecks(**view, keys_max, command, kShortCountKeys).ok()) return admitted(&command);
    // A stale view must not refuse a range that the client has just made smaller.
    reader->Linearizable([self = shared_from_this()](const absl::StatusOr<Reader::View>& newest) {
      if (!newest.ok()) return self->call->Finish(newest.status());
      if (self->large_answers == nullptr) return self->CountFully(**newest);
      self->large_answers->Add(self->call, [self, newest] { self->CountFully(**newest); });
    });
  }

  void CountFully(const storage::ReadView& view) {
    const absl::Status status =
        RunChecks(view, keys_max, command, std::numeric_limits<std::uint64_t>::max());
    if (!status.ok()) return call->Finish(status);
    if (!call->ended()) admitted(&command);
  }
};

}  // namespace

bool DeleteLimit::NeedsCount(const stelepb::Command& command) const {
  if (keys_max_ == kNone) return false;
  const std::vector<Check> checks = ChecksOf(keys_max_, command);
  if (checks.empty()) return false;
  const Reader::View view = reader_->Serializable();
  return !std::ranges::all_of(checks,
                              [&](const Check& check) { return StoreIsWithin(*view, check); });
}

void DeleteLimit::Count(const std::shared_ptr<Call>& call, stelepb::Command command,
                        Admitted admitted) const {
  auto candidate = std::make_shared<Candidate>();
  candidate->keys_max = keys_max_;
  candidate->reader = reader_;
  candidate->large_answers = large_answers_;
  candidate->call = call;
  candidate->command = std::move(command);
  candidate->admitted = std::move(admitted);
  reader_->SerializableLater(
      [candidate = std::move(candidate)](const absl::StatusOr<Reader::View>& view) {
        candidate->CountBriefly(view);
      });
}

}  // namespace stele::server
