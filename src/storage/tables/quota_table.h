// Counts the keys and bytes under each prefix that has a quota, and the leases of each such user,
// and refuses commands that exceed the limits (docs/internals/store.md, "Quotas").
//
// The changes of a command form a draft, as in PendingWrites. Belongs to the apply thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/written_values.h"
#include "src/storage/tables/quota_record.h"

namespace stele::storage {

class QuotaTable {
 public:
  // `written` outlives the table.
  explicit QuotaTable(const WrittenValues* written) : written_(*written) {}
  absl::Status Open(const EngineSnapshot& snapshot);

  bool empty() const { return quotas_.empty(); }

  // The answer to a change of a setting that must not be made; otherwise ok.
  absl::Status CheckSetting(const stelepb::SettingChange& change) const;
  // After the change was made. Each change of a quota also counts some of its older keys. An error
  // is the engine's.
  absl::Status OnSetting(const stelepb::SettingChange& change, const KeySource& keys,
                         WriteBatch* batch);

  // Before the key changes; `value_size` is none for a delete. An error is the engine's.
  absl::Status NoteChange(const KeySource& keys, std::string_view key,
                          const std::optional<KeyMeta>& before,
                          std::optional<std::size_t> value_size) {
    return empty() ? absl::OkStatus() : Draft(keys, key, before, value_size);
  }
  // The answer to the command if its net effect exceeds a quota; otherwise ok. The answers of
  // quotas that only warn go into `warnings`.
  absl::Status CheckDraft(std::vector<absl::Status>* warnings) const;
  // Returns the new counts for the state digest, or "" if none has changed.
  std::string Keep();
  void Drop();

  // For a lease that does not exist yet.
  absl::Status CheckGrant(const std::string& user, std::vector<absl::Status>* warnings) const;
  void NoteGrant(std::int64_t lease, const std::string& user, WriteBatch* batch);
  void NoteRevoke(std::int64_t lease, WriteBatch* batch);

  // Writes the counts of the commands that were kept.
  void Write(WriteBatch* batch);

 private:
  struct Quota {
    QuotaName name;
    stelepb::QuotaLimits limits;
    QuotaCounts counts;
    std::int64_t draft_keys = 0;
    std::int64_t draft_bytes = 0;
    bool is_drafted = false;
    bool is_unwritten = false;
  };

  absl::Status Draft(const KeySource& keys, std::string_view key,
                     const std::optional<KeyMeta>& before, std::optional<std::size_t> value_size);
  static absl::Status ExcessOfDraft(const Quota& quota);
  void Touch(Quota* quota);
  absl::StatusOr<std::int64_t> SizeOf(const KeySource& keys, std::string_view key,
                                      const KeyMeta& meta) const;
  absl::Status CountOlderKeys(const KeySource& keys, Quota* quota) const;

  const WrittenValues& written_;
  std::map<std::string, Quota> quotas_;  // by setting
  std::vector<Quota*> drafted_;
  std::map<std::int64_t, std::string> lease_owners_;  // only of users with a quota
};

}  // namespace stele::storage
