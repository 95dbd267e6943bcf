// The keys of kMeta. The first byte names the table.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace stele::storage {

inline constexpr std::string_view kStateKey = "S";    // stored_state.h
inline constexpr char kLeaseTable = 'L';              // id (8) -> stelepb::LeaseRecord
inline constexpr char kAttachmentTable = 'A';         // lease id (8), user's key -> nothing
inline constexpr char kMemberTable = 'M';             // id (8) -> stelepb::MemberRecord
inline constexpr char kRemovedMemberTable = 'R';      // id (8) -> nothing
inline constexpr char kFounderTable = 'F';            // id (8) -> stelepb::MemberRecord
inline constexpr char kApplyRuleTable = 'P';          // member id (8) -> rule (4), apply_rules.h
inline constexpr char kAlarmTable = 'N';              // kind (4), member id (8) -> AlarmMember
inline constexpr char kUserTable = 'U';               // name -> authpb::User
inline constexpr char kRoleTable = 'O';               // name -> authpb::Role
inline constexpr char kSettingTable = 'C';            // name -> stelepb::Setting
inline constexpr char kLeaseOwnerTable = 'W';         // lease id (8) -> user, quota_table.h
inline constexpr std::string_view kAuthKey = "E";     // stelepb::AuthRecord
inline constexpr std::string_view kHistoryKey = "H";  // the history's id (8)
inline constexpr std::string_view kTermsKey = "T";    // stelepb::History, its terms only
inline constexpr std::string_view kRaiseKey = "J";    // nothing; see RevisionJump::follows_clock

inline constexpr std::string_view kKeptBytesKey = "B";  // kept_bytes.h
inline constexpr std::string_view kFollowKey = "Y";     // stelepb::FollowState
inline constexpr char kStagedTable = 'Z';               // number (8) -> stelepb::CopiedChanges

// The table's byte and the id, big-endian.
std::string TableKey(char table, std::uint64_t id);
// Exclusive end of a table.
std::string TableEnd(char table);
// REQUIRES: `key` came from TableKey
std::uint64_t IdOfTableKey(std::string_view key);

}  // namespace stele::storage
