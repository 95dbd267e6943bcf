// The replicated state: turns committed entries into engine batches, results for whoever waits, and
// events for watchers. Apply is a pure function of (state, entries): no clock, no configuration, no
// random number, no iteration over unordered containers.
//
// Apply and the other mutating calls belong to one thread (ApplyLoop). View() may be called by any
// thread; a ReadView is immutable and may be used by any one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "proto/history.pb.h"
#include "proto/mvcc.pb.h"
#include "proto/rpc.pb.h"
#include "src/raft/types.h"
#include "src/storage/auth/auth_state.h"
#include "src/storage/engine/engine.h"
#include "src/storage/key_page.h"
#include "src/storage/mvcc/empty_span_limits.h"
#include "src/storage/mvcc/key_count_limits.h"
#include "src/storage/mvcc/range_bounds.h"
#include "src/storage/mvcc/repeated_list_limits.h"
#include "src/storage/mvcc/revision.h"
#include "src/storage/mvcc/splices.h"

namespace stelepb {
class HistoryRequest;
class HistoryResponse;
class RevisionAtResponse;
}  // namespace stelepb

namespace stele::storage {

// One change of one key. `kv` of a DELETE holds key and mod_revision only. `prev` is the version
// that the change superseded, none if it created the key. Its content costs a read that most events
// need not pay: Apply leaves `prev_kv` null, and ReadView::Previous has it.
struct Event {
  mvccpb::Event::EventType type = mvccpb::Event::PUT;
  std::shared_ptr<const mvccpb::KeyValue> kv;
  std::shared_ptr<const mvccpb::KeyValue> prev_kv;
  Revision prev = {};
};

// The smallest and the largest key that a revision changed.
struct KeyBounds {
  std::string first;
  std::string last;
};

// All changes of one revision, in order.
struct EventBatch {
  std::int64_t revision = 0;
  std::vector<Event> events;
  // The revision is too large to hold in memory: `events` is empty, and ReadView::ReadRevisionPart
  // reads them.
  bool too_large = false;
  std::shared_ptr<const KeyBounds> bounds = nullptr;  // of such a revision, if known
};

// Consecutive events of one revision.
struct RevisionPart {
  std::vector<Event> events;
  std::optional<std::uint32_t> next_sub;  // where the next part begins; none after the last part
};

struct ResponseReads;

// The answer to the command with this request id. Headers inside hold only the revision. Apply
// leaves out the results of ranges and the previous key-values; response_reads.h adds them.
struct CommandResult {
  std::uint64_t request_id = 0;
  absl::Status status;        // code and exact text as on the wire
  std::int64_t revision = 0;  // current revision after the command
  raft::Index index;          // of the command's entry
  std::variant<std::monostate, etcdserverpb::PutResponse, etcdserverpb::DeleteRangeResponse,
               etcdserverpb::TxnResponse, etcdserverpb::CompactionResponse,
               etcdserverpb::LeaseGrantResponse, etcdserverpb::LeaseRevokeResponse,
               etcdserverpb::AlarmResponse>
      response;
  std::shared_ptr<ResponseReads> reads = nullptr;  // null: the response is complete
};

// What the lease keeper must know; facts only, no deadlines.
struct LeaseChange {
  enum class Kind : std::uint8_t { kGranted, kRevoked } kind = Kind::kGranted;
  std::int64_t id = 0;
  std::int64_t ttl_seconds = 0;
  raft::Index index = {};  // of the entry; known only in an ApplyOutput
};

// What members must know of tokens; the facts that they were granted are nowhere in the store.
struct TokenChange {
  enum class Kind : std::uint8_t {
    kGranted,
    kUserChanged,  // all tokens of the user end
    kAllEnded,
  } kind = Kind::kGranted;
  std::string user;
  std::string token_hash;
  raft::Index index;  // of the entry
};

// See state_digest.h.
struct StateDigest {
  std::uint64_t low = 0;
  std::uint64_t high = 0;

  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

// The state behind a StateCheck command.
struct StateCheckResult {
  raft::Index index;
  StateDigest digest;
};

// What etcd calls HashKV (kv_hash.h).
struct KvHash {
  std::uint32_t hash = 0;
  std::int64_t compact_revision = -1;
  std::int64_t revision = 0;  // up to which was hashed
};

// How much was done, for metrics: operations that were refused count as well.
struct ApplyCounts {
  std::uint64_t puts = 0;
  std::uint64_t put_bytes = 0;  // of keys and values
  std::uint64_t deletes = 0;
  std::uint64_t ranges = 0;
  std::uint64_t txns = 0;  // of more than one operation
  std::uint64_t leases_expired = 0;
};

struct ApplyOutput {
  raft::Index applied_index;
  std::int64_t current_revision = 0;
  std::int64_t compact_revision = 0;
  std::vector<CommandResult> results;  // in entry order; only commands with a request id
  std::vector<EventBatch> events;      // revisions ascending
  std::vector<LeaseChange> lease_changes;
  std::vector<TokenChange> token_changes;
  bool auth_changed = false;  // users, roles, or whether they count
  bool members_changed = false;
  bool alarms_changed = false;
  bool settings_changed = false;
  bool follow_changed = false;
  bool serving_changed = false;  // whether the cluster serves alone (follow_rules.h)
  // The last entry has moved the revision without events.
  bool revisions_skipped = false;
  // Revisions of the followed cluster: those copied that no lease expiry can explain, and those
  // that members have forwarded.
  std::vector<std::int64_t> copied_writes;
  std::vector<std::int64_t> forwarded_writes;
  std::vector<std::int64_t> forwarded_leases;
  std::uint64_t source_reached_by = 0;
  // See FollowCommand.Forwarded.
  std::vector<std::uint64_t> follow_questions;
  std::vector<std::uint64_t> follow_answers;
  // An entry took several engine batches. Until the next flush, a crash repeats all of its work.
  bool spilled = false;
  std::vector<StateCheckResult> state_checks;
  // What quotas that only warn would have answered, with the ID of the request.
  std::vector<std::pair<std::uint64_t, absl::Status>> quota_warnings;
  ApplyCounts counts;
};

// A consistent state of the store at one applied index.
class ReadView {
 public:
  virtual ~ReadView() = default;

  virtual raft::Index applied_index() const = 0;
  virtual std::int64_t current_revision() const = 0;
  // Reads below it are refused. Initially -1 (nothing compacted).
  virtual std::int64_t compact_revision() const = 0;

  // Fills everything but the header's ids. Errors carry the wire's code and text.
  virtual absl::Status Range(const etcdserverpb::RangeRequest& request,
                             etcdserverpb::RangeResponse* response) const = 0;
  // The same without the header, and cancelled once `left` is used up. A change `last` replaces the
  // request's revision. REQUIRES: `last` is none, or from the ResponseReads of this view
  virtual absl::Status RangeWithin(const etcdserverpb::RangeRequest& request, Revision /*last*/,
                                   RangeBounds* /*left*/,
                                   etcdserverpb::RangeResponse* response) const {
    return Range(request, response);
  }
  // Appends the same answer but its header to `out`, in its wire form. Cancelled if it exceeds the
  // bounds; then `out` holds anything.
  virtual absl::Status EncodeRange(const etcdserverpb::RangeRequest& request,
                                   const RangeBounds& /*bounds*/, std::string* out) const {
    etcdserverpb::RangeResponse response;
    absl::Status status = Range(request, &response);
    response.clear_header();
    if (status.ok()) response.AppendToString(out);
    return status;
  }
  // The same, but large values may go to `splices`, which must be empty, instead of being copied.
  virtual absl::Status EncodeSplicedRange(const etcdserverpb::RangeRequest& request,
                                          const RangeBounds& bounds, std::string* out,
                                          Splices* /*splices*/) const {
    return EncodeRange(request, bounds, out);
  }
  // The same if it is known without asking the engine, and so at once; else false, with nothing
  // appended.
  virtual bool EncodeRemembered(const etcdserverpb::RangeRequest& /*request*/,
                                std::string* /*out*/) const {
    return false;
  }
  // The first keys of a range in key order, at most `keys_max` and no more once there are about
  // `bytes_max` bytes, whatever limit, order or filters say; counts nothing. Sets *more if keys are
  // left. The header stays empty.
  virtual absl::Status RangePage(const etcdserverpb::RangeRequest& /*request*/,
                                 std::int64_t /*keys_max*/, std::size_t /*bytes_max*/,
                                 etcdserverpb::RangeResponse* /*response*/, bool* /*more*/) const {
    return absl::UnimplementedError("this view has no pages");
  }
  // A transaction without writes. Cancelled if it exceeds the bounds.
  virtual absl::Status ReadOnlyTxn(const etcdserverpb::TxnRequest& request, RangeBounds bounds,
                                   etcdserverpb::TxnResponse* response) const = 0;

  // Events of keys in [key, range_end) (range_end as in the API) with revision >= from, whole
  // revisions only, ascending, until about `bytes_max` or `revisions_max`. Sets *next to the
  // revision to go on from (current_revision() + 1 when all was read). prev_kv is filled if
  // `with_prev_kv` and it is not compacted. kOutOfRange when from < compact_revision. A batch that
  // is `too_large` is the last one.
  virtual absl::Status ReadEvents(std::string_view key, std::string_view range_end,
                                  std::int64_t from, bool with_prev_kv, std::size_t bytes_max,
                                  std::size_t revisions_max, std::vector<EventBatch>* batches,
                                  std::int64_t* next) const = 0;

  // The events of revision `from.main` in [key, range_end), starting at change `from.sub`. Reads
  // about `bytes_max`, so a part that is not the last may be empty. prev_kv and errors as above.
  // REQUIRES: from.main <= current_revision()
  virtual absl::StatusOr<RevisionPart> ReadRevisionPart(std::string_view /*key*/,
                                                        std::string_view /*range_end*/,
                                                        Revision /*from*/, bool /*with_prev_kv*/,
                                                        std::size_t /*bytes_max*/) const {
    return absl::UnimplementedError("this view has no large revisions");
  }

  // Stele.History and Stele.RevisionAt. They fill everything but the header.
  virtual absl::Status ReadChangeLog(const stelepb::HistoryRequest& /*request*/,
                                     stelepb::HistoryResponse* /*response*/) const {
    return absl::UnimplementedError("this view has no change log");
  }
  virtual absl::Status RevisionAt(std::int64_t /*time_ms*/,
                                  stelepb::RevisionAtResponse* /*response*/) const {
    return absl::UnimplementedError("this view has no change log");
  }

  // The versions that compactions have removed since the store was opened.
  virtual std::uint64_t compacted_versions() const { return 0; }

  // The number of live keys; none until StateMachine::CountKeysStep has finished.
  virtual std::optional<std::uint64_t> key_count() const { return std::nullopt; }
  // The number of live keys in [key, range_end). kCancelled if that takes reading more than
  // `read_max` keys; the range then holds more than that.
  virtual absl::StatusOr<std::int64_t> CountRange(std::string_view /*key*/,
                                                  std::string_view /*range_end*/,
                                                  std::size_t /*read_max*/) const {
    return absl::UnimplementedError("this view does not count keys");
  }

  // What the key of the event was before it, null if it did not exist. REQUIRES: the event is of
  // the Apply call behind which the view was taken, as later ones may have removed the version.
  virtual absl::StatusOr<std::shared_ptr<const mvccpb::KeyValue>> Previous(
      const Event& /*event*/) const {
    return absl::UnimplementedError("this view knows no versions");
  }

  virtual std::optional<LeaseChange> Lease(std::int64_t id) const = 0;
  virtual std::vector<LeaseChange> Leases() const = 0;
  virtual std::vector<std::string> LeaseKeys(std::int64_t id) const = 0;  // sorted
  virtual std::vector<stelepb::MemberRecord> Members() const = 0;         // by id
  // The first keys of LeaseKeys that are not less than `from`.
  virtual absl::StatusOr<KeyPage> LeaseKeyPage(std::int64_t id, std::string_view /*from*/,
                                               std::size_t /*bytes_max*/) const {
    return KeyPage{.keys = LeaseKeys(id), .next = std::nullopt};
  }
  // Ids that were members once and never will be again, ascending.
  virtual std::vector<std::uint64_t> RemovedMembers() const { return {}; }
  // The members that Bootstrap was given, by id.
  virtual std::vector<stelepb::MemberRecord> Founders() const { return {}; }

  // The newest rule of apply that each member has announced, by id (apply_rules.h).
  virtual std::map<std::uint64_t, std::uint32_t> ApplyRules() const { return {}; }
  // The rule for which the cluster was finalized or bootstrapped; 0 for none.
  virtual std::uint32_t finalized_rule() const { return 0; }

  // Tells this cluster from others that have the same cluster id, because they were bootstrapped
  // with the same flags or restored from the same backup; 0: no member has announced itself yet.
  virtual std::uint64_t history_id() const { return 0; }
  // Identifies the entries that led to this view (history/history.h).
  virtual stelepb::History history() const { return {}; }

  // Users and roles as they are in this view.
  virtual const AuthState& auth() const {
    static const auto* const nobody = new AuthState;
    return *nobody;
  }

  // Whether the cluster follows another (follow_rules.h).
  virtual const stelepb::FollowState& follow() const {
    return stelepb::FollowState::default_instance();
  }

  // Raised and not cleared, by kind and member.
  virtual std::vector<etcdserverpb::AlarmMember> Alarms() const { return {}; }

  // The settings whose names begin with `prefix`, by name (setting_table.h).
  virtual std::vector<stelepb::Setting> Settings(std::string_view /*prefix*/) const { return {}; }

  // Of everything that was applied up to this view (state_digest.h).
  virtual StateDigest digest() const { return {}; }

  // See kv_hash.h; `revision` 0 is the current one. Both hashes read the whole store.
  virtual absl::StatusOr<KvHash> HashKv(std::int64_t /*revision*/) const {
    return absl::UnimplementedError("this view has no hash");
  }
  // As the followed cluster computes it.
  virtual absl::StatusOr<KvHash> HashKvAsSource(std::int64_t revision) const {
    return HashKv(revision);
  }
  // CRC-32C of all that is replicated and does not depend on how far garbage was removed: HashKv at
  // the current revision, then the tables of leases, members and alarms, records in key order.
  virtual absl::StatusOr<std::uint32_t> HashAll() const {
    return absl::UnimplementedError("this view has no hash");
  }
};

struct StateMachineOptions {
  // Changes looked at per CompactStep; each removes at most two versions.
  std::size_t compaction_batch = 200;
  // For the metadata of the keys that were used last (meta_cache.h).
  std::size_t meta_cache_bytes = std::size_t{32} << 20;
  // For the values that were read last (value_cache.h).
  std::size_t value_cache_bytes = std::size_t{16} << 20;
  // For the large values that were written last (written_values.h). What they use is taken from the
  // engine's cache.
  std::size_t written_value_bytes = std::size_t{64} << 20;
  KeyCountLimits key_counts = {};
  EmptySpanLimits empty_spans = {};
  RepeatedListLimits repeated_lists = {};
  // Memory that the deletions and kept values of one command may use before they are written to the
  // engine in parts. Affects neither results nor the stored bytes.
  std::size_t spill_bytes = std::size_t{16} << 20;
};

// What the store keeps for its users, without the engine's garbage and before compression.
struct KeptData {
  std::uint64_t version_bytes = 0;
  std::uint64_t leases = 0;
  bool is_complete = true;  // false: version_bytes is a lower bound
};

class StateMachine {
 public:
  // Opens whatever the engine holds. `engine` outlives the state machine. Writes only to roll back
  // a large delete that a crash interrupted.
  static absl::StatusOr<std::unique_ptr<StateMachine>> Open(Engine* engine,
                                                            const StateMachineOptions& options);
  virtual ~StateMachine() = default;

  // Fills an empty store's member table (before the first entry). Idempotent.
  virtual absl::Status Bootstrap(const std::vector<stelepb::MemberRecord>& members) = 0;

  // REQUIRES: entries follow applied_index() without a gap. One engine batch for all of them, which
  // also carries applied index, term and revisions. A non-ok status means that the engine failed
  // and the process must stop.
  virtual absl::Status Apply(const std::vector<raft::Entry>& entries, ApplyOutput* output) = 0;
  // The same, but stops early once `output` holds many changes or unpacked values, so that memory
  // does not grow with the number of entries. Applies at least one; `output->applied_index` is the
  // last.
  virtual absl::Status ApplyPrefix(std::span<const raft::Entry> entries, ApplyOutput* output) = 0;

  // Counts a bounded number of the keys and bytes that the store held when it was opened; returns
  // whether more are left. See ReadView::key_count.
  virtual absl::StatusOr<bool> CountKeysStep() = 0;
  virtual KeptData kept_data() const = 0;

  // Removes a bounded number of superseded versions behind the compact revision; returns whether
  // more is left. Invisible to readers and identical in effect on every member.
  virtual absl::StatusOr<bool> CompactStep() = 0;
  // Null unless the next CompactStep would have to read. Otherwise a job that does so on any
  // thread, while entries are applied. It must end before the next call of either function.
  virtual std::function<void()> ReadForCompaction() = 0;
  // Everything that the compaction of `revision` makes superfluous is gone.
  virtual bool CompactionFinished(std::int64_t revision) const = 0;

  virtual std::shared_ptr<const ReadView> View() const = 0;
  virtual raft::Index applied_index() const = 0;
  virtual raft::Term applied_term() const = 0;
  // How much survives a crash now: the log may be released up to here.
  virtual absl::StatusOr<raft::EntryId> DurableApplied() const = 0;
};

}  // namespace stele::storage
