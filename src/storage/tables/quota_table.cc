#include "src/storage/tables/quota_table.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/tables/setting_table.h"

namespace stele::storage {
namespace {

// Every change of a key looks at all quotas.
constexpr std::size_t kQuotasMax = 256;
// What one entry counts. These numbers are part of apply rule 4.
constexpr std::int64_t kKeysCountedMax = 4000;
constexpr std::int64_t kBytesCountedMax = std::int64_t{8} << 20U;

std::string OwnerKey(std::int64_t lease) {
  return TableKey(kLeaseOwnerTable, static_cast<std::uint64_t>(lease));
}

std::string UseName(const std::string& setting) { return std::string(kUseSettingPrefix) + setting; }

}  // namespace

absl::Status QuotaTable::Open(const EngineSnapshot& snapshot) {
  STELE_TRY_ASSIGN(const std::vector<stelepb::Setting> settings, ReadSettings(snapshot, ""));
  for (const stelepb::Setting& setting : settings) {
    if (const std::optional<QuotaName> name = ParseQuotaSetting(setting.name())) {
      Quota& quota = quotas_[setting.name()];
      quota.name = *name;
      if (!quota.limits.ParseFromString(setting.value())) return DamagedRecord("quota");
    } else if (setting.name().starts_with(kUseSettingPrefix)) {
      quotas_[setting.name().substr(kUseSettingPrefix.size())].counts =
          DecodeQuotaCounts(setting.value());
    }
  }
  const std::unique_ptr<Iterator> owner =
      snapshot.NewIterator(Family::kMeta, TableEnd(kLeaseOwnerTable));
  for (owner->Seek(OwnerKey(0)); owner->Valid(); owner->Next()) {
    lease_owners_[static_cast<std::int64_t>(IdOfTableKey(owner->key()))] = owner->value();
  }
  return owner->status();
}

absl::Status QuotaTable::CheckSetting(const stelepb::SettingChange& change) const {
  if (change.name().starts_with(kUseSettingPrefix)) {
    return absl::InvalidArgumentError("stele: the use of a quota cannot be set");
  }
  if (change.remove() || !ParseQuotaSetting(change.name())) return absl::OkStatus();
  if (!stelepb::QuotaLimits().ParseFromString(change.value())) {
    return absl::InvalidArgumentError("stele: the value of a quota is a QuotaLimits");
  }
  if (quotas_.size() < kQuotasMax || quotas_.contains(change.name())) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("stele: the cluster has ", kQuotasMax, " quotas; delete one first"));
}

absl::Status QuotaTable::OnSetting(const stelepb::SettingChange& change, const KeySource& keys,
                                   WriteBatch* batch) {
  const std::optional<QuotaName> name = ParseQuotaSetting(change.name());
  if (!name) return absl::OkStatus();
  if (change.remove()) {
    quotas_.erase(change.name());
    batch->Delete(Family::kMeta, SettingKey(UseName(change.name())));
    std::erase_if(lease_owners_, [&](const auto& owner) {
      const bool is_theirs = name->is_user && owner.second == name->name;
      if (is_theirs) batch->Delete(Family::kMeta, OwnerKey(owner.first));
      return is_theirs;
    });
    return absl::OkStatus();
  }
  const auto [position, is_new] = quotas_.try_emplace(change.name());
  Quota& quota = position->second;
  quota.name = *name;
  quota.limits.ParseFromString(change.value());
  if (is_new && !name->is_user) quota.counts.cursor = std::max(name->name, std::string(1, '\0'));
  absl::Status status = CountOlderKeys(keys, &quota);
  quota.counts.initial_bytes = quota.counts.bytes;
  Touch(&quota);
  return status;
}

absl::Status QuotaTable::CountOlderKeys(const KeySource& keys, Quota* quota) const {
  QuotaCounts& counts = quota->counts;
  if (counts.cursor.empty()) return absl::OkStatus();
  const std::string from = std::exchange(counts.cursor, "");
  const std::unique_ptr<KeyCursor> cursor = keys.Scan(KeyInterval(from, std::string_view("\0", 1)));
  const QuotaCounts before = counts;
  for (; cursor->Valid() && cursor->key().starts_with(quota->name.name); cursor->Next()) {
    if (counts.keys - before.keys >= kKeysCountedMax ||
        counts.bytes - before.bytes >= kBytesCountedMax) {
      counts.cursor = cursor->key();
      break;
    }
    STELE_TRY_ASSIGN(const std::int64_t size, SizeOf(keys, cursor->key(), cursor->meta()));
    ++counts.keys;
    counts.bytes += size;
  }
  return cursor->status();
}

absl::StatusOr<std::int64_t> QuotaTable::SizeOf(const KeySource& keys, std::string_view key,
                                                const KeyMeta& meta) const {
  if (const WrittenValues::Version known = written_.Find(meta.mod)) {
    return std::ssize(key) + std::ssize(known->value());
  }
  mvccpb::KeyValue kv;
  STELE_TRY(keys.Load(key, meta, &kv));
  return std::ssize(key) + std::ssize(kv.value());
}

void QuotaTable::Touch(Quota* quota) {
  if (!std::exchange(quota->is_drafted, true)) drafted_.push_back(quota);
}

absl::Status QuotaTable::Draft(const KeySource& keys, std::string_view key,
                               const std::optional<KeyMeta>& before,
                               std::optional<std::size_t> value_size) {
  std::optional<std::int64_t> growth;
  for (auto& [setting, quota] : quotas_) {
    if (quota.name.is_user) break;  // they sort last
    const std::string& cursor = quota.counts.cursor;
    if (!key.starts_with(quota.name.name) || (!cursor.empty() && key >= cursor)) continue;
    if (!growth) {
      STELE_TRY_ASSIGN(const std::int64_t old_size, before ? SizeOf(keys, key, *before) : 0);
      growth = (value_size ? static_cast<std::int64_t>(key.size() + *value_size) : 0) - old_size;
    }
    quota.draft_keys += (value_size ? 1 : 0) - (before ? 1 : 0);
    quota.draft_bytes += *growth;
    Touch(&quota);
  }
  return absl::OkStatus();
}

absl::Status QuotaTable::ExcessOfDraft(const Quota& quota) {
  const stelepb::QuotaLimits& limits = quota.limits;
  const QuotaCounts& counts = quota.counts;
  const bool adds_keys = quota.draft_keys > 0;
  if (adds_keys && limits.keys() > 0 && counts.keys + quota.draft_keys > limits.keys()) {
    return QuotaExceededError(false, quota.name.name, absl::StrCat(limits.keys(), " keys"));
  }
  // Kubernetes updates an object before it deletes it, so existing keys may grow a tenth further.
  const std::int64_t base =
      adds_keys ? limits.bytes() : std::max(limits.bytes(), counts.initial_bytes);
  const std::int64_t excess = counts.bytes + quota.draft_bytes - base;
  if (quota.draft_bytes > 0 && limits.bytes() > 0 && excess > (adds_keys ? 0 : base / 10)) {
    return QuotaExceededError(false, quota.name.name, absl::StrCat(limits.bytes(), " bytes"));
  }
  return absl::OkStatus();
}

absl::Status QuotaTable::CheckDraft(std::vector<absl::Status>* warnings) const {
  for (const Quota* quota : drafted_) {
    absl::Status excess = ExcessOfDraft(*quota);
    if (excess.ok()) continue;
    if (!quota->limits.warn_only()) return excess;
    warnings->push_back(std::move(excess));
  }
  return absl::OkStatus();
}

std::string QuotaTable::Keep() {
  std::string digested;
  for (Quota* quota : drafted_) {
    quota->counts.keys += quota->draft_keys;
    quota->counts.bytes += quota->draft_bytes;
    STELE_CHECK(quota->counts.keys >= 0 && quota->counts.bytes >= 0);
    quota->is_unwritten = true;
    digested += EncodeQuotaCounts(quota->counts);
  }
  Drop();
  return digested;
}

void QuotaTable::Drop() {
  for (Quota* quota : drafted_) {
    quota->draft_keys = 0;
    quota->draft_bytes = 0;
    quota->is_drafted = false;
  }
  drafted_.clear();
}

absl::Status QuotaTable::CheckGrant(const std::string& user,
                                    std::vector<absl::Status>* warnings) const {
  const auto found = quotas_.find(QuotaSetting({true, user}));
  if (found == quotas_.end()) return absl::OkStatus();
  const stelepb::QuotaLimits& limits = found->second.limits;
  if (limits.leases() <= 0 || found->second.counts.leases < limits.leases()) {
    return absl::OkStatus();
  }
  absl::Status excess = QuotaExceededError(true, user, absl::StrCat(limits.leases(), " leases"));
  if (!limits.warn_only()) return excess;
  warnings->push_back(std::move(excess));
  return absl::OkStatus();
}

void QuotaTable::NoteGrant(std::int64_t lease, const std::string& user, WriteBatch* batch) {
  const auto found = quotas_.find(QuotaSetting({true, user}));
  if (found == quotas_.end()) return;
  lease_owners_[lease] = user;
  batch->Put(Family::kMeta, OwnerKey(lease), user);
  ++found->second.counts.leases;
  Touch(&found->second);
}

void QuotaTable::NoteRevoke(std::int64_t lease, WriteBatch* batch) {
  const auto owner = lease_owners_.extract(lease);
  if (owner.empty()) return;
  batch->Delete(Family::kMeta, OwnerKey(lease));
  Quota& quota = quotas_.at(QuotaSetting({true, owner.mapped()}));
  --quota.counts.leases;
  Touch(&quota);
}

void QuotaTable::Write(WriteBatch* batch) {
  for (auto& [setting, quota] : quotas_) {
    if (!std::exchange(quota.is_unwritten, false)) continue;
    stelepb::Setting record;
    record.set_name(UseName(setting));
    record.set_value(EncodeQuotaCounts(quota.counts));
    batch->Put(Family::kMeta, SettingKey(record.name()), record.SerializeAsString());
  }
}

}  // namespace stele::storage
