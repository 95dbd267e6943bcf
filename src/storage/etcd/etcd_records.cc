#include "src/storage/etcd/etcd_records.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/auth/auth_state.h"
#include "src/storage/etcd/etcd_format.h"
#include "src/storage/mvcc/key_codec.h"

namespace stele::storage {
namespace {

absl::Status CorruptRecord(const char* what) {
  return absl::DataLossError(absl::StrCat("the etcd data is corrupt: ", what));
}

bool IsTombstone(std::string_view key) { return key.back() == 't' && key.size() == 18; }

absl::Status ParseRecord(std::string_view bytes, google::protobuf::MessageLite* message,
                         const char* what) {
  const bool is_parsed = message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return is_parsed ? absl::OkStatus() : CorruptRecord(what);
}

absl::Status ReadUsers(const BoltFile& file, stelepb::CopiedUsers* users) {
  users->set_revision(AuthState().revision());
  absl::Status status = file.ForEach("authUsers", [&](std::string_view, std::string_view value) {
    return ParseRecord(value, users->add_users(), "a user");
  });
  status.Update(file.ForEach("authRoles", [&](std::string_view, std::string_view value) {
    return ParseRecord(value, users->add_roles(), "a role");
  }));
  status.Update(file.ForEach("auth", [&](std::string_view key, std::string_view value) {
    if (key == "authEnabled") users->set_enabled(value == "\x01");
    if (key == "authRevision" && value.size() == sizeof(std::uint64_t)) {
      users->set_revision(LoadBigEndian64(value.data()));
    }
    return absl::OkStatus();
  }));
  return status;
}

absl::Status TakeCompaction(std::string_view key, std::string_view value, EtcdTables* tables) {
  const bool is_finished = key == "finishedCompactRev";
  if (!is_finished && key != "scheduledCompactRev") return absl::OkStatus();
  const std::optional<Revision> revision = RevisionOfEtcdKey(value);
  if (!revision) return CorruptRecord("the compact revision");
  tables->compact_revision = std::max(tables->compact_revision, revision->main);
  if (is_finished) tables->finished_compaction = revision->main;
  return absl::OkStatus();
}

}  // namespace

// Main (8), '_', sub (8); behind a deletion a 't'.
std::optional<Revision> RevisionOfEtcdKey(std::string_view key) {
  constexpr std::size_t kBytes = 17;
  const bool has_form = key.size() == kBytes || (key.size() == kBytes + 1 && IsTombstone(key));
  if (!has_form || key[8] != '_') return std::nullopt;
  const std::uint64_t main = LoadBigEndian64(key.data());
  const std::uint64_t sub = LoadBigEndian64(&key[9]);
  if (main > std::numeric_limits<std::int64_t>::max() || sub >= kSubMax) return std::nullopt;
  return Revision{static_cast<std::int64_t>(main), static_cast<std::uint32_t>(sub)};
}

absl::StatusOr<EtcdTables> ReadEtcdTables(const BoltFile& file) {
  EtcdTables tables;
  STELE_TRY(ReadEtcdFormat(file).status());
  absl::Status status = file.ForEach("lease", [&](std::string_view, std::string_view value) {
    stelepb::CopiedLease& lease = tables.leases.emplace_back();
    const bool is_valid = ParseRecord(value, &lease, "").ok() && lease.id() != 0;
    lease.DiscardUnknownFields();  // the time that is left
    return is_valid ? absl::OkStatus() : CorruptRecord("a lease");
  });
  status.Update(file.ForEach("alarm", [&](std::string_view key, std::string_view) {
    return ParseRecord(key, &tables.alarms.emplace_back(), "an alarm");
  }));
  status.Update(ReadUsers(file, &tables.users));
  status.Update(file.ForEach("meta", [&](std::string_view key, std::string_view value) {
    return TakeCompaction(key, value, &tables);
  }));
  if (!status.ok()) return status;
  return tables;
}

absl::StatusOr<std::int64_t> ForEachEtcdChange(
    const BoltFile& file, absl::FunctionRef<absl::Status(Revision, mvccpb::Event*)> visit,
    std::int64_t* blank_revision) {
  Revision last;
  mvccpb::Event event;
  const absl::Status status =
      file.ForEach("key", [&](std::string_view key, std::string_view value) {
        const std::optional<Revision> revision = RevisionOfEtcdKey(key);
        if (!revision || revision->main == 0 || *revision <= last) {
          return CorruptRecord("the order of changes");
        }
        last = *revision;
        if (value.empty() && blank_revision != nullptr) *blank_revision = last.main;
        if (value.empty()) return absl::OkStatus();
        mvccpb::KeyValue& kv = *event.mutable_kv();
        if (!ParseRecord(value, &kv, "").ok() || kv.key().empty()) {
          return CorruptRecord("a change of a key");
        }
        event.set_type(IsTombstone(key) ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
        if (IsTombstone(key)) {
          kv.set_mod_revision(last.main);
        } else if (kv.mod_revision() != last.main || kv.version() < 1) {
          return CorruptRecord("the revision of a key");
        }
        return visit(last, &event);
      });
  if (!status.ok()) return status;
  return std::max<std::int64_t>(last.main, 1);
}

}  // namespace stele::storage
