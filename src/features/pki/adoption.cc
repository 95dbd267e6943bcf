#include "src/features/pki/adoption.h"

#include <algorithm>
#include <optional>

#include "proto/cluster.pb.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/features/pki/initial_auth.h"

namespace stele::server {
namespace {

struct StoredAdoption {
  stelepb::Adoption record;
  std::uint64_t version = 0;  // 0: there is none

  explicit StoredAdoption(const storage::ReadView& view) {
    const std::optional<stelepb::Setting> setting = FindSetting(view, pki::kAdoptionSetting);
    if (!setting) return;
    version = setting->version();
    if (!record.ParseFromString(setting->value())) record.Clear();
  }

  bool Has(std::uint64_t member_id) const {
    return std::ranges::contains(record.members(), member_id);
  }
};

}  // namespace

bool IsAdoptionUnfinished(const storage::ReadView& view) {
  const StoredAdoption stored(view);
  return stored.version != 0 && !stored.record.is_finished();
}

absl::StatusOr<bool> AdvanceAdoption(const BlockingReplica& replica) {
  STELE_TRY_ASSIGN(const Reader::View view, replica.Read());
  StoredAdoption stored(*view);
  if (stored.record.is_finished()) return true;
  const bool is_noted = stored.Has(replica.facts->member_id());
  if (!is_noted) stored.record.add_members(replica.facts->member_id());
  const bool have_all = std::ranges::all_of(
      view->Members(), [&stored](const auto& member) { return stored.Has(member.id()); });
  if (is_noted && !have_all) return false;
  stored.record.set_is_finished(have_all);
  if (have_all) STELE_TRY(EnableAuth(replica, ""));
  STELE_TRY(replica.Put(pki::kAdoptionSetting, stored.record.SerializeAsString(), stored.version));
  return have_all;
}

absl::Status LeaveAdoption(const BlockingReplica& replica) {
  const Reader::View view = replica.reader->Serializable();
  if (!IsAdoptionUnfinished(*view)) return absl::OkStatus();
  const StoredAdoption stored(*view);
  stelepb::Adoption next;
  for (const stelepb::MemberRecord& member : view->Members()) {
    if (member.id() != replica.facts->member_id() && stored.Has(member.id())) {
      next.add_members(member.id());
    }
  }
  if (next.members().empty()) {
    STELE_TRY(replica.Remove(pki::kAuthoritiesSetting));
    return replica.Remove(pki::kAdoptionSetting);
  }
  if (next.members_size() == stored.record.members_size()) return absl::OkStatus();
  return replica.Put(pki::kAdoptionSetting, next.SerializeAsString(), stored.version);
}

}  // namespace stele::server
