// The changes of settings that revoke certificates, in an order that can be interrupted and begun
// again. Pure. Apply uses them too, so another result for the same registry needs a new apply rule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/setting.pb.h"
#include "src/base/pki/authorities.h"

namespace stele::pki {

// A change that checks a version fails if another writer has made it already.
using SettingChanges = std::vector<stelepb::SettingChange>;

std::vector<std::string> CertificateIdsOf(const Registry& registry, const std::string& user);

// Nobody knows who has made a join token, and one is enough to become root.
SettingChanges RemovalOfUnusedInvites(const Registry& registry);

// Ends the renewals of a certificate, and nothing else.
SettingChanges RemovalOfRecord(const Registry& registry, const std::string& id);

// Revokes the user's certificates of a lower generation.
stelepb::SettingChange ChangeOfGeneration(const Registry& registry, const std::string& user,
                                          std::uint64_t generation);

// `revocation` needs only its user, and the name of a removed member if that is the reason.
SettingChanges RevocationOfId(const Registry& registry, const std::string& id,
                              stelepb::Revocation revocation);

// For a member that has left: revokes its pki/root, and removes the unused join tokens and its
// `confirmation`, which is the name of a setting. With a `name`, which may be empty, the CAs count
// as exposed by it.
SettingChanges RevocationOfMember(const Registry& registry, const std::string& confirmation,
                                  const std::optional<std::string>& name);

// Also covers the certificates of which `registry` has no record. The last change is that of the
// generation. A time in seconds as `generation_min` keeps the number rising after the leader has
// removed an outdated setting.
SettingChanges RevocationOfUser(const Registry& registry, const std::string& user,
                                std::uint64_t generation_min);

}  // namespace stele::pki
