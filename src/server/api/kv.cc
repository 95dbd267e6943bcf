#include "src/server/api/kv.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "src/base/change_message.h"
#include "src/base/status_macros.h"
#include "src/server/api/bounded_read.h"
#include "src/server/api/delete_limit.h"
#include "src/server/api/validate.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/headers.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/state_machine/response_reads.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using CallPtr = std::shared_ptr<Call>;

std::string EncodedHeader(const NodeFacts& facts, const storage::ReadView& view) {
  pb::RangeResponse only_header;
  FillHeader(facts, view.current_revision(), only_header.mutable_header());
  return only_header.SerializeAsString();
}

// Large values are sent from where the store holds them.
absl::Status AnswerLargeRange(const NodeFacts& facts, const storage::ReadView& view,
                              const pb::RangeRequest& request, const storage::RangeBounds& bounds,
                              const LargeAnswers& large, RangeTimer timer, Call* call) {
  struct Response {
    std::string own;
    storage::Splices splices;
  };
  Response response{.own = EncodedHeader(facts, view), .splices = {}};
  const std::size_t header_bytes = response.own.size();
  timer.BeginReading();
  STELE_TRY(view.EncodeSplicedRange(request, bounds, &response.own, &response.splices));
  timer.End(true);
  if (response.splices.values.empty()) {
    return SendResponse(std::move(response.own), bounds, &large, call, [] {});
  }
  // An empty splice makes the header a piece of its own.
  response.splices.values.insert(response.splices.values.begin(), {header_bytes, {}});
  const std::size_t size = response.own.capacity() + response.splices.bytes;
  const std::shared_ptr<const Response> held = large.memory().Hold(std::move(response), size);
  call->ReplyInPieces(held->splices.Pieces(held->own), held);
  return absl::OkStatus();
}

template <class Timer>
auto EndsAsFailed(Timer timer) {
  return [timer](const absl::Status& status) {
    timer.End(false);
    return status;
  };
}

void AnswerRange(const NodeFacts& facts, const Reader::View& view,
                 const std::shared_ptr<const pb::RangeRequest>& request,
                 const std::shared_ptr<LargeAnswers>& large, RangeTimer timer,
                 const CallPtr& call) {
  storage::RangeBounds bounds;
  if (large != nullptr) bounds = kSmallResponse;
  // Whoever names so high a limit expects as much.
  if (std::cmp_greater(request->limit(), bounds.keys_max)) bounds.keys_max = 0;
  std::string bytes = EncodedHeader(facts, *view);
  timer.BeginReading();
  absl::Status status = view->EncodeRange(*request, bounds, &bytes);
  if (status.ok()) {
    status =
        SendResponse(std::move(bytes), bounds, large.get(), call.get(), [&] { timer.End(true); });
  }
  if (status.ok()) return;
  if (large == nullptr || !absl::IsCancelled(status)) {
    return call->Finish(EndsAsFailed(timer)(status));
  }
  ReadInTurn(
      *large, call,
      [&facts, view, request, large, timer, call](const storage::RangeBounds& budget) {
        return AnswerLargeRange(facts, *view, *request, budget, *large, timer, call.get());
      },
      EndsAsFailed(timer));
}

void AnswerReadOnlyTxn(const NodeFacts& facts, const Reader::View& view,
                       const std::shared_ptr<const pb::TxnRequest>& request,
                       const std::shared_ptr<LargeAnswers>& large, const OutcomeTimer& timer,
                       const CallPtr& call) {
  ReadWithinBudget(
      large.get(), call,
      [&facts, view, request, large, timer, call](const storage::RangeBounds& bounds) {
        pb::TxnResponse response;
        STELE_TRY(view->ReadOnlyTxn(*request, bounds, &response));
        return SendResponse(facts, &response, bounds, large.get(), call.get(),
                            [&] { timer.End(true); });
      },
      EndsAsFailed(timer));
}

// Reads what apply has left out of the response. The command stands whatever comes of that, so an
// error must not look like a refusal.
template <class Response>
void AnswerApplied(const NodeFacts& facts, storage::CommandResult result,
                   const std::shared_ptr<LargeAnswers>& large, const CallPtr& call) {
  const auto* const txn = std::get_if<pb::TxnResponse>(&result.response);
  const char* const what = txn == nullptr     ? "write"
                           : txn->succeeded() ? "success branch of the transaction"
                                              : "failure branch of the transaction";
  const auto explain = [what, revision = result.revision](const absl::Status& status) {
    return absl::Status(status.code(),
                        absl::StrCat("stele: the ", what, " took effect at revision ", revision,
                                     ", but its response is lost: ", status.message()));
  };
  ReadWithinBudget(
      large.get(), call,
      [&facts, applied = std::move(result), large, call](const storage::RangeBounds& bounds) {
        storage::CommandResult whole = applied;
        STELE_TRY(storage::CompleteResponse(bounds, &whole));
        return SendResponse(facts, &std::get<Response>(whole.response), bounds, large.get(),
                            call.get());
      },
      explain);
}

// What the handlers work with; shared by all rows, which outlive their calls.
struct Kv {
  KvLimits limits;
  const NodeFacts* facts;
  Proposer* proposer;
  Reader* reader;
  CallGuard* guard;
  CompactionWatch* compaction;
  std::shared_ptr<const Quota> quota;
  ApiMeters* meters;
  std::shared_ptr<LimitHits> hits;
  std::shared_ptr<LargeAnswers> large_answers;

  void Range(CallPtr call, std::unique_ptr<pb::RangeRequest> request) const;
  void Put(CallPtr call, std::unique_ptr<pb::PutRequest> request) const;
  void DeleteRange(const CallPtr& call, std::unique_ptr<pb::DeleteRangeRequest> request) const;
  void Txn(CallPtr call, std::unique_ptr<pb::TxnRequest> request) const;
  void Commit(CallPtr call, std::unique_ptr<pb::TxnRequest> request) const;
  void Compact(CallPtr call, std::unique_ptr<pb::CompactionRequest> request) const;

  // False: it would take longer than this thread has.
  bool AnswerFromMemory(const storage::ReadView& view, Call* call,
                        const pb::RangeRequest& request) const;
  ReadMeters* read_meters() const { return meters == nullptr ? nullptr : &meters->reads; }
  // Answers by `reply(view, call)`, whatever thread that takes. Ends `timer` if it does not.
  template <class Reply>
  void AnswerFromView(CallPtr call, bool serializable, RangeTimer timer, Reply reply) const;
  // Proposes and answers with the result's response.
  template <class Response>
  void AnswerFromApply(const CallPtr& call, stelepb::Command* command) const;
  // The same, unless the command deletes too many keys.
  template <class Response>
  void AnswerWithinDeleteLimit(const CallPtr& call, stelepb::Command* command) const;
};

template <class Reply>
void Kv::AnswerFromView(CallPtr call, bool serializable, RangeTimer timer, Reply reply) const {
  auto answer = [call = std::move(call), timer,
                 reply = std::move(reply)](absl::StatusOr<Reader::View> view) {
    if (view.ok() && !call->ended()) return reply(*view, call);
    timer.End(false);
    if (!view.ok()) call->Finish(view.status());
  };
  serializable ? reader->SerializableLater(std::move(answer))
               : reader->Linearizable(std::move(answer));
}

template <class Response>
void Kv::AnswerFromApply(const CallPtr& call, stelepb::Command* command) const {
  proposer->ProposeFor(call, command, [this, call](storage::CommandResult result) {
    if (!result.status.ok()) return call->Finish(result.status);
    if (result.reads != nullptr) {
      return AnswerApplied<Response>(*facts, std::move(result), large_answers, call);
    }
    ReplyWithHeader(*facts, call.get(), &std::get<Response>(result.response));
  });
}

template <class Response>
void Kv::AnswerWithinDeleteLimit(const CallPtr& call, stelepb::Command* command) const {
  if (limits.delete_keys_max == 0 || !DeletesRange(*command)) {
    return AnswerFromApply<Response>(call, command);
  }
  // A stale view must not refuse a range that the client has just made smaller.
  reader->Linearizable(
      [this, call, asked = std::move(*command)](const absl::StatusOr<Reader::View>& view) mutable {
        if (!view.ok()) return call->Finish(view.status());
        auto count = [this, call, view = *view, counted = std::move(asked)]() mutable {
          const absl::Status status = CheckDeletedKeys(*view, counted, limits.delete_keys_max);
          status.ok() ? AnswerFromApply<Response>(call, &counted) : call->Finish(status);
        };
        large_answers == nullptr ? count() : large_answers->Add(call, std::move(count));
      });
}

bool Kv::AnswerFromMemory(const storage::ReadView& view, Call* call,
                          const pb::RangeRequest& request) const {
  std::string bytes = EncodedHeader(*facts, view);
  if (!view.EncodeRemembered(request, &bytes)) return false;
  const absl::Status refused = MayRead(guard, *call, view, request);
  if (meters != nullptr) meters->reads.CountInstantRange(refused.ok());
  refused.ok() ? call->Reply(std::move(bytes)) : call->Finish(refused);
  return true;
}

void Kv::Range(CallPtr call, std::unique_ptr<pb::RangeRequest> request) const {
  if (absl::Status invalid = ValidateRange(*request); !invalid.ok()) return call->Finish(invalid);
  if (meters != nullptr) meters->ranges.AddFromAny();
  const bool serializable = request->serializable();
  // Most reads are of one key that was read before: done sooner than another thread is awake.
  const Reader::View now = serializable ? reader->Serializable() : reader->LinearizableNow();
  if (now != nullptr && AnswerFromMemory(*now, call.get(), *request)) return;
  const RangeTimer timer(read_meters());
  AnswerFromView(std::move(call), serializable, timer,
                 [facts = facts, guard = guard, large = large_answers, timer,
                  request = std::shared_ptr<const pb::RangeRequest>(std::move(request))](
                     const Reader::View& view, const CallPtr& asked) {
                   absl::Status refused = MayRead(guard, *asked, *view, *request);
                   if (refused.ok()) return AnswerRange(*facts, view, request, large, timer, asked);
                   timer.End(false);
                   asked->Finish(refused);
                 });
}

void Kv::Put(CallPtr call, std::unique_ptr<pb::PutRequest> request) const {
  // Room is asked for first, as etcd does: a full store answers so even to what is wrong anyway.
  if (!quota->HasRoomFor(storage::CostOf(*request))) return quota->Refuse(std::move(call));
  if (absl::Status invalid = ValidatePut(*request); !invalid.ok()) return call->Finish(invalid);
  stelepb::Command command;
  command.set_allocated_put(request.release());
  AnswerFromApply<pb::PutResponse>(call, &command);
}

void Kv::DeleteRange(const CallPtr& call, std::unique_ptr<pb::DeleteRangeRequest> request) const {
  if (absl::Status invalid = ValidateDeleteRange(*request); !invalid.ok()) {
    return call->Finish(invalid);
  }
  stelepb::Command command;
  command.set_allocated_delete_range(request.release());
  AnswerWithinDeleteLimit<pb::DeleteRangeResponse>(call, &command);
}

void Kv::Txn(CallPtr call, std::unique_ptr<pb::TxnRequest> request) const {
  if (!quota->HasRoomFor(storage::CostOf(*request))) return quota->Refuse(std::move(call));
  if (absl::Status invalid = ValidateTxn(*request, limits.txn_ops_max); !invalid.ok()) {
    if (invalid == TooManyOpsError()) hits->Note(Limit::kTxnOperations);
    return call->Finish(invalid);
  }
  if (const std::size_t count = storage::OperationCount(*request);
      count >
      std::max(limits.txn_total_ops_max, 3 * static_cast<std::size_t>(limits.txn_ops_max))) {
    hits->Note(Limit::kTxnOperations);
    return call->Finish(absl::ResourceExhaustedError(
        absl::StrCat("stele: the nested transactions have ", count,
                     " operations, and this member has memory for ", limits.txn_total_ops_max,
                     "; split them, or give the members more memory")));
  }
  const TxnNature nature = NatureOf(*request);
  if (nature.read_only) {
    if (meters != nullptr) meters->read_only_txns.AddFromAny();
    return AnswerFromView(
        std::move(call), nature.serializable, RangeTimer(nullptr),
        [facts = facts, guard = guard, large = large_answers, reads = read_meters(),
         request = std::shared_ptr<const pb::TxnRequest>(std::move(request))](
            const Reader::View& view, const CallPtr& asked) {
          const OutcomeTimer timer(reads, &ReadMeters::read_only_txns);
          absl::Status refused = MayRead(guard, *asked, *view, *request);
          if (!refused.ok()) timer.End(false);
          if (!refused.ok()) return asked->Finish(refused);
          AnswerReadOnlyTxn(*facts, view, request, large, timer, asked);
        });
  }
  stelepb::Command command;
  command.set_allocated_txn(request.release());
  AnswerWithinDeleteLimit<pb::TxnResponse>(call, &command);
}

void Kv::Commit(CallPtr call, std::unique_ptr<pb::TxnRequest> request) const {
  if (!quota->HasRoomFor(storage::CostOf(*request))) return quota->Refuse(std::move(call));
  if (absl::Status invalid = ValidateCommit(*request); !invalid.ok()) return call->Finish(invalid);
  stelepb::Command command;
  command.set_message(call->Metadata(kChangeMessageHeader).value_or(""));
  if (command.message().size() > kChangeMessageBytesMax) {
    return call->Finish(absl::InvalidArgumentError("stele: the message is longer than 1024 bytes"));
  }
  command.set_allocated_txn(request.release());
  AnswerWithinDeleteLimit<pb::TxnResponse>(call, &command);
}

void Kv::Compact(CallPtr call, std::unique_ptr<pb::CompactionRequest> request) const {
  const std::int64_t revision = request->revision();
  const bool physical = request->physical();
  stelepb::Command command;
  command.set_allocated_compact(request.release());
  if (!physical) return AnswerFromApply<pb::CompactionResponse>(call, &command);
  proposer->ProposeFor(
      call, &command,
      [facts = facts, compaction = compaction, revision,
       call](storage::CommandResult result) mutable {
        if (!result.status.ok()) return call->Finish(result.status);
        compaction->WhenCompacted(
            revision, [facts, call = std::move(call),
                       response = std::get<pb::CompactionResponse>(result.response)]() mutable {
              ReplyWithHeader(*facts, call.get(), &response);
            });
      });
}

}  // namespace

void AddKvMethods(const KvLimits& limits, const ClientPorts& ports,
                  std::shared_ptr<const Quota> quota, MethodRows* rows) {
  const NodeFacts* const facts = ports.facts;
  const auto kv = std::make_shared<const Kv>(Kv{limits, facts, ports.proposer, ports.reader,
                                                ports.guard, ports.compaction, std::move(quota),
                                                ports.meters, ports.hits, ports.large_answers});
  const auto row = [&](auto request, const char* path, auto method) {
    using Request = decltype(request);
    rows->AddUnary<Request>(path, facts,
                            [kv, method](CallPtr call, std::unique_ptr<Request> owned) {
                              ((*kv).*method)(std::move(call), std::move(owned));
                            });
  };
  row(pb::RangeRequest(), "/etcdserverpb.KV/Range", &Kv::Range);
  row(pb::PutRequest(), "/etcdserverpb.KV/Put", &Kv::Put);
  row(pb::DeleteRangeRequest(), "/etcdserverpb.KV/DeleteRange", &Kv::DeleteRange);
  row(pb::TxnRequest(), "/etcdserverpb.KV/Txn", &Kv::Txn);
  row(pb::TxnRequest(), "/stelepb.Stele/Commit", &Kv::Commit);
  row(pb::CompactionRequest(), "/etcdserverpb.KV/Compact", &Kv::Compact);
}

}  // namespace stele::server
