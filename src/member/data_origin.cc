#include "src/member/data_origin.h"

#include <charconv>
#include <string_view>

#include "fmt/format.h"
#include "src/member/import_record.h"

namespace stele::server {
namespace {

constexpr char kRestoredMark[] = " restored from ";
constexpr char kForcedMark[] = " forced ";
constexpr std::string_view kParentMark = " after history ";

}  // namespace

DataOrigin DataOrigin::OfSalt(const std::string& salt) {
  if (salt.empty()) return {};
  if (ImportOfSalt(salt)) return {.kind = Kind::kImported};
  DataOrigin origin = {.kind = salt.starts_with(kForcedMark) ? Kind::kForced : Kind::kRestored};
  if (const std::size_t mark = salt.rfind(kParentMark); mark != std::string::npos) {
    std::from_chars(salt.data() + mark + kParentMark.size(), salt.data() + salt.size(),
                    origin.parent_history_id);
  }
  return origin;
}

DataOrigin DataOrigin::Of(const stelepb::BootRecord& boot) {
  DataOrigin origin = OfSalt(boot.id_salt());
  origin.is_confirmed = !boot.newly_restored();
  origin.began_alone = boot.founders_size() == 1;
  origin.keeps_force_flag = boot.forced();
  return origin;
}

std::string SaltOfRestore(const std::string& distinction) { return kRestoredMark + distinction; }

std::string SaltOfForce(const std::string& distinction) { return kForcedMark + distinction; }

std::string WithParent(const std::string& salt, std::uint64_t history_id) {
  return fmt::format("{}{}{}", salt, kParentMark, history_id);
}

}  // namespace stele::server
