#include "src/storage/tables/setting_table.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

std::string SettingKey(std::string_view name) { return kSettingTable + std::string(name); }

absl::Status SettingChangedError() {
  return absl::AbortedError("stele: the setting was changed by another request; try again");
}

absl::Status SettingTable::Open(const EngineSnapshot& snapshot) {
  STELE_TRY_ASSIGN(const std::vector<stelepb::Setting> settings, ReadSettings(snapshot, ""));
  versions_.clear();
  certificates_.clear();
  for (const stelepb::Setting& setting : settings) {
    // The records of version 0 are those in which quota_table.h keeps its counts.
    if (setting.version() != 0) versions_[setting.name()] = setting.version();
    if (setting.name().starts_with("pki/")) certificates_[setting.name()] = setting;
  }
  return absl::OkStatus();
}

absl::Status SettingTable::Apply(const stelepb::SettingChange& change, raft::Index index,
                                 WriteBatch* batch) {
  if (change.name().empty() || change.name().size() > kSettingNameBytesMax ||
      change.value().size() > kSettingValueBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("stele: a setting has a name of 1 to ", kSettingNameBytesMax,
                     " bytes and a value of at most ", kSettingValueBytesMax, " bytes"));
  }
  const auto found = versions_.find(change.name());
  const bool exists = found != versions_.end();
  if (change.check_version() && change.if_version() != (exists ? found->second : 0)) {
    return SettingChangedError();
  }
  if (change.remove()) {
    if (exists) versions_.erase(found);
    certificates_.erase(change.name());
    batch->Delete(Family::kMeta, SettingKey(change.name()));
    return absl::OkStatus();
  }
  if (!exists && versions_.size() >= kSettingsMax) {
    return absl::FailedPreconditionError(
        absl::StrCat("stele: the cluster already has ", kSettingsMax, " settings"));
  }
  versions_[change.name()] = index.value;
  stelepb::Setting setting;
  setting.set_name(change.name());
  setting.set_value(change.value());
  setting.set_version(index.value);
  if (setting.name().starts_with("pki/")) certificates_[setting.name()] = setting;
  batch->Put(Family::kMeta, SettingKey(change.name()), setting.SerializeAsString());
  return absl::OkStatus();
}

absl::StatusOr<std::vector<stelepb::Setting>> ReadSettings(const EngineSnapshot& snapshot,
                                                           std::string_view prefix) {
  const std::string first = SettingKey(prefix);
  const std::unique_ptr<Iterator> iterator =
      snapshot.NewIterator(Family::kMeta, TableEnd(kSettingTable));
  std::vector<stelepb::Setting> settings;
  for (iterator->Seek(first); iterator->Valid() && iterator->key().starts_with(first);
       iterator->Next()) {
    const std::string_view bytes = iterator->value();
    if (!settings.emplace_back().ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return DamagedRecord("setting");
    }
  }
  if (!iterator->status().ok()) return iterator->status();
  return settings;
}

}  // namespace stele::storage
