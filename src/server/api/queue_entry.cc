#include "src/server/api/queue_entry.h"

#include <limits>
#include <utility>
#include <variant>

#include "src/raft/check.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/queue_keys.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/state_machine/response_reads.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;

constexpr std::int64_t kSessionTtlSeconds = 60;

// Of the response to Enqueue or Rewrite.
bool IsHead(const pb::TxnResponse& response, std::int64_t create_revision) {
  STELE_CHECK(response.responses_size() == 2);
  const auto& head = response.responses(1).response_range();
  return head.kvs().empty() || head.kvs(0).create_revision() == create_revision;
}

}  // namespace

void WithSessionLease(const ClientPorts& ports, const std::shared_ptr<Call>& call,
                      std::int64_t lease,
                      absl::AnyInvocable<void(absl::StatusOr<std::int64_t>)> done) {
  if (lease != 0) return done(lease);
  while (lease == 0) {
    lease = static_cast<std::int64_t>(ports.random() & std::numeric_limits<std::int64_t>::max());
  }
  stelepb::Command command;
  command.mutable_lease_grant()->set_id(lease);
  command.mutable_lease_grant()->set_ttl_seconds(kSessionTtlSeconds);
  ports.proposer->ProposeFor(
      call, &command,
      [lease, done = std::move(done)](const storage::CommandResult& result) mutable {
        if (!result.status.ok()) return done(result.status);
        done(lease);
      });
}

QueueEntry::QueueEntry(QueuePorts ports, std::shared_ptr<Call> call, Wish wish, AtHead at_head)
    : ports_(std::move(ports)),
      call_(std::move(call)),
      wish_(std::move(wish)),
      prefix_(QueuePrefix(wish_.name)),
      at_head_(std::move(at_head)) {}

void QueueEntry::Join(const QueuePorts& ports, std::shared_ptr<Call> call, Wish wish,
                      AtHead at_head) {
  std::shared_ptr<QueueEntry> entry(
      new QueueEntry(ports, std::move(call), std::move(wish), std::move(at_head)));
  entry->call_->NotifyCancelled([entry] { entry->OnCancelled(); });
  WithSessionLease(ports.client, entry->call_, entry->wish_.lease,
                   [entry](absl::StatusOr<std::int64_t> lease) {
                     if (!lease.ok()) return entry->call_->Finish(lease.status());
                     entry->Enter(*lease);
                   });
}

void QueueEntry::Enter(std::int64_t lease) {
  if (call_->ended()) return;
  lease_ = lease;
  key_ = QueueKey(prefix_, lease);
  stelepb::Command command = Enqueue(prefix_, key_, wish_.value, lease);
  if (!ports_.quota->HasRoomFor(storage::CostOf(command))) return ports_.quota->Refuse(call_);
  ports_.client.proposer->ProposeFor(call_, &command,
                                     [self = shared()](storage::CommandResult result) {
                                       self->OnEntered(storage::Completed(std::move(result)));
                                     });
}

void QueueEntry::OnEntered(const storage::CommandResult& result) {
  if (!result.status.ok()) return call_->Finish(result.status);
  const auto& response = std::get<pb::TxnResponse>(result.response);
  STELE_CHECK(response.responses_size() == 2);
  revision_ = result.revision;
  create_revision_ = revision_;
  if (response.succeeded()) return OnWritten(result, /*is_new=*/true);
  const auto& found = response.responses(0).response_range();
  STELE_CHECK(found.kvs_size() == 1);
  const mvccpb::KeyValue& kv = found.kvs(0);
  create_revision_ = kv.create_revision();
  TakeOver(wish_.renew_value && kv.value() != wish_.value);
}

// A new version makes the clean-ups, Unlocks and Resigns of all earlier calls fail.
void QueueEntry::TakeOver(bool renews_value) {
  stelepb::Command command =
      Rewrite(prefix_, key_, create_revision_, renews_value ? &wish_.value : nullptr, lease_);
  ports_.client.proposer->ProposeFor(
      call_, &command, [self = shared()](storage::CommandResult applied) {
        const storage::CommandResult result = storage::Completed(std::move(applied));
        if (!result.status.ok()) return self->Leave(result.status);
        if (std::get<pb::TxnResponse>(result.response).succeeded()) {
          return self->OnWritten(result, /*is_new=*/false);
        }
        self->waited_ ? self->Leave(self->wish_.if_key_is_lost) : self->Enter(self->lease_);
      });
}

void QueueEntry::OnWritten(const storage::CommandResult& result, bool is_new) {
  const bool is_head = IsHead(std::get<pb::TxnResponse>(result.response), create_revision_);
  // An older key at the head may have been granted to another call.
  own_version_ = is_new || !is_head ? result.revision : 0;
  is_head ? Grant(result.revision) : Wait();
}

void QueueEntry::Wait() {
  waited_ = true;
  std::string().swap(wish_.value);
  call_->StepAside();
  std::shared_ptr<QueueWait> wait =
      QueueWait::Start(ports_.client.reader, ports_.client.watches, prefix_, create_revision_ - 1,
                       [self = shared()](const absl::Status& status) { self->OnWaited(status); });
  bool cancelled = false;
  {
    const std::lock_guard lock(mutex_);
    wait_ = wait;
    cancelled = cancelled_;
  }
  if (cancelled) wait->Cancel();
}

void QueueEntry::OnWaited(const absl::Status& status) {
  if (!status.ok()) return Leave(status);
  ports_.client.reader->Linearizable(
      [self = shared()](const absl::StatusOr<Reader::View>& view) { self->OnFront(view); });
}

// No older key is left. The lease may have ended meanwhile, and another call of the same lease may
// have taken the key over, or removed it and created it again behind others.
void QueueEntry::OnFront(const absl::StatusOr<Reader::View>& view) {
  if (!view.ok()) return Leave(view.status());
  pb::RangeRequest request;
  request.set_key(key_);
  pb::RangeResponse found;
  if (absl::Status read = (*view)->Range(request, &found); !read.ok()) return Leave(read);
  if (found.kvs().empty() || found.kvs(0).create_revision() != create_revision_) {
    return Leave(wish_.if_key_is_lost);
  }
  if (found.kvs(0).mod_revision() != own_version_) return TakeOver(/*renews_value=*/false);
  Grant(found.header().revision());
}

void QueueEntry::Grant(std::int64_t head_revision) {
  if (call_->IsOver()) return Leave(CallOverError());
  head_revision_ = head_revision;
  at_head_(*this);
}

// Every other step ends by itself, and then finds the call over.
void QueueEntry::OnCancelled() {
  std::shared_ptr<QueueWait> wait;
  {
    const std::lock_guard lock(mutex_);
    cancelled_ = true;
    wait = wait_.lock();
  }
  if (wait != nullptr) wait->Cancel();
}

void QueueEntry::Leave(const absl::Status& status) {
  call_->Finish(ErrorAfterEffect(status));
  if (own_version_ == 0) return;
  stelepb::Command command = Planted(Mutation::kCleanUpByKey)
                                 ? DeleteIfStill(key_, create_revision_)
                                 : DeleteIfUnchanged(key_, own_version_);
  // It is this call that wrote the key, whatever its caller may do by now.
  command.mutable_caller()->set_server(true);
  ports_.client.proposer->Propose(&command, [](const storage::CommandResult&) {});
}

}  // namespace stele::server
