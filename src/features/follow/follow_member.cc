#include "src/features/follow/follow_member.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/awaited.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr std::size_t kCallsAtOnce = 64;
constexpr int kAmendAttemptsMax = 8;

}  // namespace

SourceCall RangeCall(const etcdserverpb::RangeRequest& range, absl::Duration timeout,
                     int endpoint) {
  etcdserverpb::TxnRequest request;
  *request.add_success()->mutable_request_range() = range;
  return {"/etcdserverpb.KV/Txn", request.SerializeAsString(), timeout, endpoint};
}

SourceCall BarrierCall(absl::Duration timeout, int endpoint) {
  etcdserverpb::RangeRequest range;
  range.set_key(std::string(1, '\0'));
  range.set_count_only(true);
  return RangeCall(range, timeout, endpoint);
}

absl::StatusOr<Reader::View> FollowMember::AwaitView(ViewWaits::Condition condition,
                                                     absl::Duration patience) const {
  const Awaited<absl::StatusOr<Reader::View>> result(replica.host);
  waits->Await(std::move(condition), Now() + patience,
               [result](absl::StatusOr<Reader::View> view) { result.Set(std::move(view)); });
  return result.WaitFor(patience).value_or(TimeoutError());
}

absl::StatusOr<Reader::View> FollowMember::AwaitRevision(std::int64_t revision,
                                                         absl::Duration patience) const {
  return AwaitView(
      [revision](const storage::ReadView& view) { return view.current_revision() >= revision; },
      patience);
}

absl::Status FollowMember::Propose(stelepb::FollowCommand change) const {
  stelepb::Command command;
  *command.mutable_follow() = std::move(change);
  return replica.Propose(std::move(command));
}

absl::Status FollowMember::Amend(const std::function<bool(stelepb::FollowPlan*)>& change,
                                 std::int64_t if_revision, std::int64_t jump) const {
  absl::Status status = storage::FollowStateChangedError();
  for (int i = 0; i < kAmendAttemptsMax && absl::IsAborted(status); ++i) {
    const Reader::View view = View();
    const stelepb::FollowState& state = view->follow();
    stelepb::FollowCommand command;
    stelepb::FollowCommand::PlanChange& swap = *command.mutable_plan();
    *swap.mutable_plan() = state.plan();
    if (!change(swap.mutable_plan()) ||
        swap.plan().SerializeAsString() == state.plan().SerializeAsString()) {
      return absl::OkStatus();
    }
    swap.set_if_version(state.version());
    swap.set_if_revision(if_revision);
    swap.set_jump(jump);
    status = Propose(std::move(command));
  }
  return status;
}

absl::Status FollowMember::Halt(const stelepb::FollowPlan& seen, const std::string& reason) const {
  spdlog::error("follow: {}", reason);
  return Amend([&](stelepb::FollowPlan* plan) {
    if (plan->promotions() != seen.promotions() || plan->keeps_source() != seen.keeps_source() ||
        plan->source_cluster_id() != seen.source_cluster_id() || !plan->halt().empty()) {
      return false;
    }
    plan->set_halt(reason);
    plan->clear_equal_revision();
    plan->clear_equal_time_ms();
    return true;
  });
}

std::vector<absl::StatusOr<std::string>> FollowMember::CallAll(
    std::vector<SourceCall> calls) const {
  struct Shared {
    std::mutex mutex;
    std::vector<absl::StatusOr<std::string>> results;
    std::size_t ended = 0;
    bool has_timed_out = false;
  };
  const auto shared = std::make_shared<Shared>();
  shared->results.resize(calls.size(), UnreachableError("an earlier call has timed out"));
  const std::shared_ptr<Wakeup> wakeup = replica.host->MakeWakeup();
  for (std::size_t sent = 0;;) {
    std::unique_lock lock(shared->mutex);
    const std::size_t under_way = sent - shared->ended;
    const bool has_more = sent < calls.size() && !shared->has_timed_out;
    if (!has_more && under_way == 0) return std::move(shared->results);
    lock.unlock();
    if (!has_more || under_way >= kCallsAtOnce) {
      wakeup->Wait(kSourceTimeout);
      continue;
    }
    source->Call(std::move(calls[sent]), [shared, wakeup, sent](absl::StatusOr<std::string> bytes) {
      {
        const std::lock_guard ended(shared->mutex);
        shared->has_timed_out |= absl::IsDeadlineExceeded(bytes.status());
        shared->results[sent] = std::move(bytes);
        ++shared->ended;
      }
      wakeup->Notify();
    });
    ++sent;
  }
}

absl::StatusOr<etcdserverpb::ResponseHeader> FollowMember::Barrier(absl::Duration timeout,
                                                                   int endpoint) const {
  STELE_TRY_ASSIGN(const auto response,
                   Call<etcdserverpb::TxnResponse>(BarrierCall(timeout, endpoint)));
  return response.header();
}

absl::StatusOr<std::unique_ptr<SourceCopy>> FollowMember::DownloadCopy(
    const std::string& activity, std::optional<absl::Duration> limit) const {
  const absl::Duration began = Now();
  // The member that answers then has all that was acknowledged, and is the one that is asked next.
  STELE_TRY(Barrier().status());
  STELE_TRY_ASSIGN(const auto status, SourceStatus());
  const std::int64_t bytes = FollowsEtcd(Plan()) ? status.dbsize() : 0;
  absl::Status too_full = absl::ResourceExhaustedError(fmt::format(
      "this member's disk is too full for the source's snapshot of {} MB; a copy needs about three "
      "times that",
      status.dbsize() / 1'000'000 + 1));
  if (std::cmp_less_equal(free_bytes(), bytes)) return too_full;
  auto copy = source->Copy([&](std::uint64_t done, std::uint64_t total) {
    board->SetActivity(activity, done, total);
    if (free_bytes() == 0) return too_full;
    if (limit) return Now() - began < *limit ? absl::OkStatus() : TimeoutError();
    return Leads() ? absl::OkStatus() : absl::CancelledError("this member is no longer the leader");
  });
  board->SetActivity("");
  return copy;
}

}  // namespace stele::server
