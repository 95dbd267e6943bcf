#include "src/server/watch/watch_hub.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"
#include "src/server/watch/fan_out.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

// No watch: what progress of a whole stream and failed creations carry.
constexpr WatchId kNoWatch = -1;
// A stream may have so many while there is any memory for watches.
constexpr std::size_t kSparedWatches = 16;

// Texts of the wire.
constexpr absl::string_view kEmptyRangeText = "mvcc: watcher range is empty";
constexpr absl::string_view kDuplicateIdText =
    "mvcc: duplicate watch ID provided on the WatchStream";
constexpr absl::string_view kCompactedText =
    "etcdserver: mvcc: required revision has been compacted";
constexpr absl::string_view kNoLeaderText = "etcdserver: no leader";
constexpr absl::string_view kLogInText = "etcdserver: authentication is enabled, log in";
constexpr absl::string_view kLoggedOutText =
    "stele: the token of this stream has ended, log in again";
constexpr absl::string_view kTooManyText = "stele: too many watches on this stream";
constexpr absl::string_view kTooManyOfAllText = "stele: too many watches on this member";
constexpr absl::string_view kTooLongText = "stele: too many watches of long keys";

// How long to wait for a view that has what was published, or for memory.
constexpr absl::Duration kStaleViewDelay = absl::Milliseconds(5);

// Why a creation fails for good, empty if it does not.
absl::string_view RefusalOf(const WatchStream& stream, const KeyRange& range,
                            const etcdserverpb::WatchCreateRequest& request) {
  if (request.start_revision() < 0) return kCompactedText;
  if (range.IsEmpty()) return kEmptyRangeText;
  if (request.watch_id() != 0 && WatcherTable::IsTaken(stream, request.watch_id())) {
    return kDuplicateIdText;
  }
  return {};
}

KeyRange RangeOf(const etcdserverpb::WatchCreateRequest& request) {
  KeyRange range{request.key(), request.range_end()};
  if (range.key.empty()) range.key.assign(1, '\0');  // the smallest key there can be
  return range;
}

// As etcd words it: the error as its client prints it.
std::string RefusalText(const absl::Status& why) {
  std::string code = absl::StatusCodeToString(why.code());
  std::string name;
  bool first = true;
  for (const char letter : code) {
    if (letter == '_') {
      first = true;
      continue;
    }
    name += first ? letter : absl::ascii_tolower(static_cast<unsigned char>(letter));
    first = false;
  }
  return absl::StrCat("rpc error: code = ", name, " desc = ", why.message());
}

// Whether the caller may watch the range now, however long ago it was found out who that is.
absl::Status MayWatch(const storage::AuthState& auth, const Call::CallerPtr& caller,
                      const KeyRange& range) {
  if (!auth.enabled()) return absl::OkStatus();
  stelepb::Caller now;
  if (caller != nullptr) now = *caller;
  now.set_auth_revision(auth.revision());
  const storage::KeyNeed need{storage::KeyAccess::kRead, range.key, range.range_end};
  return auth.CheckKeys(now, {&need, 1});
}

bool HasFilter(const etcdserverpb::WatchCreateRequest& request,
               etcdserverpb::WatchCreateRequest::FilterType type) {
  return absl::c_linear_search(request.filters(), static_cast<int>(type));
}

}  // namespace

WatchHub::WatchHub(const WatchOptions& options, WatchSurroundings surroundings)
    : options_(options),
      surroundings_(std::move(surroundings)),
      inbox_(std::make_shared<WatchInbox>(surroundings_.wake, options.inbox_bytes_max,
                                          &counters_.pending_events)),
      table_(&counters_),
      published_revision_(options.current_revision),
      large_memory_(std::make_shared<AnswerMemory>(options.large_response_bytes)) {}

WatchHub::~WatchHub() { inbox_->Close(); }

void WatchHub::Publish(std::vector<storage::EventBatch> batches,
                       std::shared_ptr<const storage::ReadView> view) {
  inbox_->PostPublication(Publication{std::move(batches), std::move(view)});
}

void WatchHub::Reset(std::int64_t current_revision) { inbox_->Post(StoreReset{current_revision}); }

WatchStreamId WatchHub::OpenStream(std::shared_ptr<Call> call, bool require_leader) {
  const WatchStreamId id = next_stream_.fetch_add(1, std::memory_order_relaxed);
  inbox_->Post(StreamOpened{id, std::move(call), require_leader});
  return id;
}

void WatchHub::Create(WatchStreamId stream, etcdserverpb::WatchCreateRequest request,
                      Call::CallerPtr caller) {
  inbox_->Post(CreateAsked{stream, std::move(request), std::move(caller)});
}

void WatchHub::RefuseCreate(WatchStreamId stream, const absl::Status& why) {
  CreateAsked asked{stream, {}};
  asked.refusal = RefusalText(why);
  inbox_->Post(std::move(asked));
}

void WatchHub::OnAuthChanged(std::vector<std::string> logged_out, std::uint64_t revision) {
  inbox_->Post(AuthChanged{std::move(logged_out), revision});
}

void WatchHub::Cancel(WatchStreamId stream, WatchId watch) {
  inbox_->Post(CancelAsked{stream, watch});
}

void WatchHub::RequestProgress(WatchStreamId stream, std::shared_ptr<std::atomic<bool>> waits) {
  inbox_->Post(ProgressAsked{stream, std::move(waits)});
}

void WatchHub::EndWhenDone(WatchStreamId stream) { inbox_->Post(StreamHalfClosed{stream}); }

void WatchHub::CloseStream(WatchStreamId stream, absl::Status status) {
  inbox_->Post(StreamClosed{stream, std::move(status)});
}

void WatchHub::SetLeaderKnown(bool known, absl::Status refusal) {
  inbox_->Post(LeaderKnown{known, std::move(refusal)});
}

void WatchHub::EndAllStreams(absl::Status status) {
  STELE_CHECK(!status.ok());
  inbox_->Post(AllStreamsEnded{std::move(status)});
}

bool WatchHub::RunOnce() {
  ++pass_;
  EndExpiredStreams();
  const bool had_inputs = HandleInputs();
  if (next_input_ == inputs_.size() && !table_.HasStreams()) inbox_->NobodyListens();
  const bool told_progress = TellProgress();
  const bool caught_up = CatchUp();
  if (options_.memory != nullptr) {
    options_.memory->watch_build_bytes = whole_revision_ == nullptr ? 0 : whole_revision_->bytes();
  }
  EndDoneStreams();
  const absl::Time now = surroundings_.now();
  if (const std::shared_ptr<KeptViews> kept = kept_views_.lock()) kept->Expire(now);
  MeasurePressure(now);
  return had_inputs || told_progress || caught_up;
}

bool WatchHub::RunBriefly() {
  if (next_input_ < inputs_.size() || table_.HasAnyToFeed()) return true;
  inputs_.clear();
  next_input_ = 0;
  inbox_->TakeAll(&inputs_);
  if (inputs_.empty() || !IsSmallFanOut(inputs_, table_.synced())) return true;
  HandleInputs();
  return next_input_ < inputs_.size() || table_.HasAnyToFeed() || counters_.write_delay_ms > 0;
}

absl::Duration WatchHub::IdleTime() {
  absl::Duration idle = absl::InfiniteDuration();
  if (!progress_due_.empty()) {
    idle = std::max(absl::ZeroDuration(), progress_due_.begin()->first - surroundings_.now());
  }
  if (!expiries_.empty()) {
    idle = std::clamp(expiries_.begin()->first - surroundings_.now(), absl::ZeroDuration(), idle);
  }
  if (const std::shared_ptr<KeptViews> kept = kept_views_.lock()) {
    idle = std::clamp(kept->next_expiry() - surroundings_.now(), absl::ZeroDuration(), idle);
  }
  if (counters_.write_delay_ms > 0) idle = std::min(idle, kPressureInterval);
  return view_was_stale_ || memory_was_short_ ? std::min(idle, kStaleViewDelay) : idle;
}

bool WatchHub::HandleInputs() {
  if (next_input_ == inputs_.size()) {
    inputs_.clear();
    next_input_ = 0;
    inbox_->TakeAll(&inputs_);
  }
  if (inputs_.empty()) return false;
  const std::size_t end = std::min(inputs_.size(), next_input_ + options_.pass_inputs);
  while (next_input_ < end) {
    const std::int64_t compacted = std::max<std::int64_t>(compact_revision_, 0);
    std::visit([this](auto& input) { Handle(input); }, inputs_[next_input_++]);
    if (compact_revision_ > compacted) TellProgressAfterCompaction();
  }
  return true;
}

void WatchHub::Handle(UnheardRevisions& unheard) {
  compact_revision_ = std::max(compact_revision_, unheard.compact_revision);
  JumpTo(unheard.current_revision);
}

void WatchHub::Handle(StoreReset& reset) {
  if (Planted(Mutation::kResetSkipsHistory)) published_revision_ = reset.current_revision;
  JumpTo(reset.current_revision);
}

// Something was not seen live. Every synced watcher reads it from history; those that wait for a
// later revision have missed nothing.
void WatchHub::JumpTo(std::int64_t current_revision) {
  STELE_CHECK(current_revision >= published_revision_);
  if (current_revision == published_revision_) return;
  const std::int64_t cursor = published_revision_ + 1;
  published_revision_ = current_revision;
  for (WatchStream* stream : table_.Streams()) {
    for (const auto& [id, watcher] : stream->watchers) {
      if (watcher->state != Watcher::State::kSynced) continue;
      watcher->next_revision = std::max(watcher->next_revision, cursor);
      if (watcher->next_revision <= published_revision_) table_.MoveToUnsynced(watcher.get());
    }
  }
}

void WatchHub::Handle(StreamOpened& opened) {
  if (!ended_.ok()) {
    opened.call->Finish(ended_);
  } else if (!refusal_.ok()) {
    opened.call->Finish(refusal_);
  } else if (opened.require_leader && !leader_known_) {
    opened.call->Finish(absl::UnavailableError(kNoLeaderText));
  } else {
    table_.AddStream(opened.stream, std::move(opened.call), opened.require_leader);
  }
}

void WatchHub::Handle(CreateAsked& asked) {
  WatchStream* stream = table_.FindStream(asked.stream);
  if (stream == nullptr) return;
  const etcdserverpb::WatchCreateRequest& request = asked.request;
  KeyRange range = RangeOf(request);
  if (asked.refusal.empty()) {
    const absl::Status may = MayWatch(surroundings_.view()->auth(), asked.caller, range);
    if (!may.ok()) asked.refusal = RefusalText(may);
    if (may.ok() && IsLoggedOut(*stream, asked.caller)) {
      asked.refusal = RefusalText(storage::InvalidAuthTokenError());
    }
  }
  if (stream->watchers.size() >= options_.stream_watches_max) {
    options_.hits->Note(Limit::kWatches);
    asked.refusal = std::string(kTooManyText);
  }
  const std::size_t own = stream->watchers.size();
  const bool has_many =
      own >= kSparedWatches && std::cmp_greater_equal(own, counters_.watchers / counters_.streams);
  if (table_.bytes() + WatcherTable::BytesOf(range) >
      std::min(options_.watcher_bytes_max, has_many ? options_.scarce_watcher_bytes : SIZE_MAX)) {
    options_.hits->Note(Limit::kWatches);
    asked.refusal = std::string(kTooManyOfAllText);
  }
  const std::size_t long_bytes = WatcherTable::LongRangeBytes(range);
  if (long_bytes > 0 && table_.long_range_bytes() + long_bytes > options_.long_range_bytes_max) {
    options_.hits->Note(Limit::kWatches);
    asked.refusal = std::string(kTooLongText);
  }
  const absl::string_view refusal =
      asked.refusal.empty() ? RefusalOf(*stream, range, request) : asked.refusal;
  if (!refusal.empty()) {
    WriteControl(
        stream, published_revision_,
        {.watch_id = kNoWatch, .created = true, .canceled = true, .cancel_reason = refusal});
    return;
  }

  auto watcher = std::make_unique<Watcher>();
  watcher->id = request.watch_id() != 0 ? request.watch_id() : WatcherTable::ChooseId(stream);
  watcher->stream = stream;
  watcher->range = std::move(range);
  watcher->no_put = HasFilter(request, etcdserverpb::WatchCreateRequest::NOPUT);
  watcher->no_delete = HasFilter(request, etcdserverpb::WatchCreateRequest::NODELETE);
  watcher->prev_kv = request.prev_kv();
  watcher->fragment = request.fragment();
  watcher->progress_notify = request.progress_notify();
  watcher->caller = std::move(asked.caller);
  watcher->start_revision = request.start_revision();
  watcher->next_revision =
      request.start_revision() != 0 ? request.start_revision() : published_revision_ + 1;
  watcher->resume_revision =
      request.start_revision() != 0 ? request.start_revision() : published_revision_;
  watcher->state = watcher->next_revision > published_revision_ ? Watcher::State::kSynced
                                                                : Watcher::State::kUnsynced;
  watcher->id_field = EncodeWatchId(watcher->id);

  if (watcher->progress_notify && stream->progress_at == absl::InfiniteFuture()) {
    ArmProgress(stream, surroundings_.now());
  }
  ArmExpiry(stream);
  // As in etcd, the metrics count the watcher before its client learns that it was created.
  const WatchId id = watcher->id;
  table_.AddWatcher(std::move(watcher));
  WriteControl(stream, published_revision_, {.watch_id = id, .created = true});
}

void WatchHub::Handle(CancelAsked& asked) {
  WatchStream* stream = table_.FindStream(asked.stream);
  if (stream == nullptr) return;
  const auto found = stream->watchers.find(asked.watch);
  if (found != stream->watchers.end()) {
    if (!Planted(Mutation::kCanceledWatcherStays)) RemoveWatcher(found->second.get());
  } else if (stream->compacted_ids.erase(asked.watch) == 0) {
    return;  // nobody to cancel, nothing to say
  }
  WriteControl(stream, published_revision_, {.watch_id = asked.watch, .canceled = true});
}

// Whether "you have everything up to the published revision" may be said to this watcher.
bool WatchHub::HasReached(const Watcher& watcher) const {
  const bool is_synced = watcher.state == Watcher::State::kSynced;
  return (is_synced || Planted(Mutation::kProgressOvertakes)) &&
         watcher.start_revision <= published_revision_;
}

void WatchHub::Handle(ProgressAsked& asked) {
  if (asked.waits != nullptr) *asked.waits = false;
  WatchStream* stream = table_.FindStream(asked.stream);
  if (stream == nullptr || stream->watchers.empty()) return;
  if (!HasRoom(stream)) return;
  const bool all_reached = absl::c_all_of(
      stream->watchers, [this](const auto& entry) { return HasReached(*entry.second); });
  if (!all_reached) return;  // the client asks again
  for (const auto& [id, watcher] : stream->watchers) watcher->resume_revision = published_revision_;
  WriteControl(stream, published_revision_, {.watch_id = kNoWatch});
}

void WatchHub::Handle(StreamHalfClosed& closed) {
  WatchStream* stream = table_.FindStream(closed.stream);
  if (stream == nullptr) return;
  stream->half_closed = true;
  if (stream->watchers.empty()) done_.push_back(stream->id);
}

void WatchHub::Handle(StreamClosed& closed) {
  if (WatchStream* stream = table_.FindStream(closed.stream)) EndStream(stream, closed.status);
}

void WatchHub::Handle(StreamDrained& drained) {
  WatchStream* stream = table_.FindStream(drained.stream);
  if (stream == nullptr) return;
  stream->measured_pass = 0;
  if (stream->fragmented == nullptr) stream->control_bytes = 0;
  table_.SetCongested(stream, false);
}

void WatchHub::Handle(LeaderKnown& leader) {
  leader_known_ = leader.known;
  refusal_ = leader.refusal;
  if (!refusal_.ok()) {
    for (WatchStream* stream : table_.Streams()) EndStream(stream, refusal_);
  }
  if (leader_known_) return;
  for (WatchStream* stream : table_.Streams()) {
    if (stream->require_leader) EndStream(stream, absl::UnavailableError(kNoLeaderText));
  }
}

void WatchHub::Handle(AllStreamsEnded& ended) {
  ended_ = ended.status;
  for (WatchStream* stream : table_.Streams()) EndStream(stream, ended_);
}

void WatchHub::ArmExpiry(WatchStream* stream) {
  const absl::Time expiry = stream->call->token_expiry();
  if (expiry == absl::InfiniteFuture() || stream->expires_at != absl::InfiniteFuture()) return;
  stream->expires_at = surroundings_.now() + (expiry - absl::Now());
  expiries_.emplace(stream->expires_at, stream->id);
}

void WatchHub::EndExpiredStreams() {
  while (!expiries_.empty() && expiries_.begin()->first <= surroundings_.now()) {
    EndStream(table_.FindStream(expiries_.begin()->second), absl::UnavailableError(kLoggedOutText));
  }
}

bool WatchHub::IsLoggedOut(const WatchStream& stream, const Call::CallerPtr& caller) const {
  if (logged_out_at_.empty() || caller == nullptr) return false;
  const auto is_older = [&](const std::string& user) {
    const auto found = logged_out_at_.find(user);
    return found != logged_out_at_.end() && caller->auth_revision() < found->second;
  };
  return (is_older(caller->user()) || is_older("")) && stream.call->credentials().has_value();
}

void WatchHub::Handle(AuthChanged& changed) {
  const std::shared_ptr<const storage::ReadView> view = surroundings_.view();
  // Many changes in a row are judged together.
  const std::pair rules(view->auth().enabled(), view->auth().revision());
  for (const std::string& user : changed.logged_out) {
    logged_out_at_[user] = changed.revision;
    if (!user.empty() && view->auth().FindUser(user) == nullptr) logged_out_at_.erase(user);
  }
  // A standby takes the auth revision of its source, which may be lower.
  for (auto& [user, revision] : logged_out_at_) revision = std::min(revision, rules.second);
  if (!rules.first) logged_out_at_.clear();
  if (std::exchange(judged_by_, rules) == rules && changed.logged_out.empty()) return;
  std::vector<std::pair<Watcher*, std::string>> ended;
  for (WatchStream* stream : table_.Streams()) {
    bool knows_all = true;
    bool is_logged_out = false;
    std::vector<std::pair<Watcher*, std::string>> refused;
    for (const auto& [id, watcher] : stream->watchers) {
      const absl::Status may = MayWatch(view->auth(), watcher->caller, watcher->range);
      is_logged_out |= may.ok() && IsLoggedOut(*stream, watcher->caller);
      if (may.ok()) continue;
      refused.emplace_back(watcher.get(), RefusalText(may));
      knows_all &= watcher->caller != nullptr && !watcher->caller->user().empty();
    }
    if (is_logged_out) {
      // A client that knows the new password logs in again, and misses no event.
      EndStream(stream, absl::UnavailableError(kLoggedOutText));
    } else if (knows_all) {
      ended.insert(ended.end(), refused.begin(), refused.end());
    } else {
      // Nobody had to log in until now. Clients open another stream for this error, log in for it,
      // and watch on behind the last event; a watch that is cancelled they would give up.
      EndStream(stream, absl::UnavailableError(kLogInText));
    }
  }
  std::vector<std::pair<WatchStreamId, ControlAnswer>> answers;
  for (const auto& [watcher, reason] : ended) {
    answers.emplace_back(
        watcher->stream->id,
        ControlAnswer{.watch_id = watcher->id, .canceled = true, .cancel_reason = reason});
    RemoveWatcher(watcher);
  }
  for (const auto& [stream_id, answer] : answers) {
    // A client that does not read may lose its stream on the way.
    WatchStream* stream = table_.FindStream(stream_id);
    if (stream != nullptr) WriteControl(stream, published_revision_, answer);
  }
}

void WatchHub::RemoveWatcher(Watcher* watcher) {
  WatchStream* stream = watcher->stream;
  if (stream->fragmented != nullptr && stream->fragmented->watcher == watcher) EndFragments(stream);
  table_.RemoveWatcher(watcher);
  if (stream->half_closed && stream->watchers.empty()) done_.push_back(stream->id);
}

// Behind everything else of a pass, which may still write to them.
void WatchHub::EndDoneStreams() {
  for (const WatchStreamId id : done_) {
    if (WatchStream* stream = table_.FindStream(id)) EndStream(stream, absl::OkStatus());
  }
  done_.clear();
}

void WatchHub::EndStream(WatchStream* stream, const absl::Status& status) {
  stream->call->Finish(status);
  progress_due_.erase({stream->progress_at, stream->id});
  expiries_.erase({stream->expires_at, stream->id});
  table_.RemoveStream(stream);
}

void WatchHub::ArmProgress(WatchStream* stream, absl::Time now) {
  stream->progress_at = now + options_.progress_interval * (1.0 + 0.1 * surroundings_.random());
  progress_due_.emplace(stream->progress_at, stream->id);
}

// A client that resumed a quiet watch from its last response would find that revision compacted.
void WatchHub::TellProgressAfterCompaction() {
  for (const auto& [due, stream_id] : progress_due_) {
    WatchStream* const stream = table_.FindStream(stream_id);
    for (const auto& [id, watcher] : stream->watchers) {
      if (watcher->resume_revision >= compact_revision_) continue;
      if (watcher->progress_notify && HasReached(*watcher) && HasRoom(stream)) {
        watcher->resume_revision = published_revision_;
        WriteControl(stream, published_revision_, {.watch_id = id});
      }
    }
  }
}

bool WatchHub::TellProgress() {
  if (progress_due_.empty()) return false;
  const absl::Time now = surroundings_.now();
  bool any = false;
  while (!progress_due_.empty() && progress_due_.begin()->first <= now) {
    any = true;
    WatchStream* stream = table_.FindStream(progress_due_.begin()->second);
    STELE_CHECK(stream != nullptr);
    progress_due_.erase(progress_due_.begin());
    stream->progress_at = absl::InfiniteFuture();
    bool wanted = false;
    for (const auto& [id, watcher] : stream->watchers) {
      if (!watcher->progress_notify) continue;
      wanted = true;
      if (watcher->idle && HasReached(*watcher) && HasRoom(stream)) {
        watcher->resume_revision = published_revision_;
        WriteControl(stream, published_revision_, {.watch_id = id});
      }
      watcher->idle = true;
    }
    if (wanted) ArmProgress(stream, now);
  }
  if (any) counters_.progress_seconds.Observe(surroundings_.now() - now);
  return any;
}

}  // namespace stele::server
