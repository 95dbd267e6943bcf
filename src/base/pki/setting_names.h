// The names of the settings whose values are in proto/cluster.proto.
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"

namespace stele::pki {

inline constexpr char kAuthoritiesSetting[] = "pki/authorities";
inline constexpr char kConfirmationsPrefix[] = "pki/members/";
inline constexpr char kInvitesPrefix[] = "pki/invites/";
inline constexpr char kClientsPrefix[] = "pki/clients/";
inline constexpr char kRevocationsPrefix[] = "pki/revoked/";
inline constexpr char kRevokedIdsPrefix[] = "pki/revoked/id/";
inline constexpr char kRevokedUsersPrefix[] = "pki/revoked/user/";

inline constexpr char kPolicySetting[] = "cluster/policy";
inline constexpr char kBackupProgressSetting[] = "backup/progress";
inline constexpr char kPlacementsPrefix[] = "cluster/members/";
// The next two have no value. A member with this mark may return as a new member.
inline constexpr char kReplacedPrefix[] = "cluster/replaced/";
inline constexpr char kAuthInitializedSetting[] = "cluster/auth-initialized";
// No value. This member has run without a flag that asks for authentication, while that was off.
inline constexpr char kRanOpenPrefix[] = "cluster/ran-open/";
// By a pod's peer address: the hash of the password that its Secret last had.
inline constexpr char kDeclaredPasswordsPrefix[] = "cluster/declared-password/";
inline constexpr char kAdoptionSetting[] = "cluster/adoption";

inline std::string MemberSetting(const char* prefix, std::uint64_t member_id) {
  return absl::StrCat(prefix, absl::Hex(member_id));
}

}  // namespace stele::pki
