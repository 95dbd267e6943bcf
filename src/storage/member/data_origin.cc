#include "src/storage/member/data_origin.h"

#include <charconv>
#include <string_view>

#include "fmt/format.h"
#include "src/storage/member/import_record.h"

namespace stele::server {
namespace {

constexpr char kRestoredMark[] = " restored from ";
constexpr char kForcedMark[] = " forced ";
constexpr std::string_view kParentMark = " after history ";
constexpr std::string_view kIndexMark = " at index ";

std::uint64_t NumberAfter(std::string_view mark, const std::string& salt) {
  std::uint64_t number = 0;
  if (const std::size_t at = salt.rfind(mark); at != std::string::npos) {
    std::from_chars(salt.data() + at + mark.size(), salt.data() + salt.size(), number);
  }
  return number;
}

}  // namespace

DataOrigin DataOrigin::OfSalt(const std::string& salt) {
  if (salt.empty()) return {};
  if (ImportOfSalt(salt)) return {.kind = Kind::kImported};
  return {.kind = salt.starts_with(kForcedMark) ? Kind::kForced : Kind::kRestored,
          .parent_history_id = NumberAfter(kParentMark, salt),
          .forced_index = NumberAfter(kIndexMark, salt)};
}

DataOrigin DataOrigin::Of(const stelepb::BootRecord& boot) {
  DataOrigin origin = OfSalt(boot.id_salt());
  origin.is_confirmed = !boot.newly_restored();
  origin.began_alone = boot.founders_size() == 1;
  origin.keeps_force_flag = boot.forced();
  return origin;
}

std::string SaltOfRestore(const std::string& distinction) { return kRestoredMark + distinction; }

std::string SaltOfForce(const std::string& distinction, std::uint64_t last_index) {
  return fmt::format("{}{}{}{}", kForcedMark, distinction, kIndexMark, last_index);
}

std::string WithParent(const std::string& salt, std::uint64_t history_id) {
  return fmt::format("{}{}{}", salt, kParentMark, history_id);
}

}  // namespace stele::server
