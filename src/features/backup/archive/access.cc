#include "src/features/backup/archive/access.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/pki/setting_names.h"
#include "src/base/text/printable.h"

namespace stele::archive {
namespace {

// Every user, role and grant by its description. The value is a user's password hash.
std::map<std::string, std::string> AccessItems(const stelepb::CopiedUsers& users) {
  std::map<std::string, std::string> items;
  for (const authpb::User& user : users.users()) {
    const std::string name = "user " + text::Printable(user.name());
    items[name] = user.password();
    for (const std::string& role : user.roles()) {
      items[absl::StrCat(name, ": role ", text::Printable(role))] = "";
    }
  }
  for (const authpb::Role& role : users.roles()) {
    const std::string name = "role " + text::Printable(role.name());
    items[name] = "";
    for (const authpb::Permission& grant : role.keypermission()) {
      std::string keys = text::Printable(grant.key());
      if (!grant.range_end().empty()) {
        keys = absl::StrCat("[", keys, ", ", text::Printable(grant.range_end()), ")");
      }
      const std::string type =
          absl::AsciiStrToLower(authpb::Permission::Type_Name(grant.permtype()));
      items[absl::StrCat(name, ": ", type, " on ", keys)] = "";
    }
  }
  return items;
}

}  // namespace

AccessState AccessState::Of(const storage::ReadView& view) {
  AccessState access;
  access.users.set_enabled(view.auth().enabled());
  access.users.set_revision(view.auth().revision());
  for (const auto& [name, user] : view.auth().users()) *access.users.add_users() = *user;
  for (const auto& [name, role] : view.auth().roles()) *access.users.add_roles() = *role;
  for (const char* prefix :
       {pki::kAuthoritiesSetting, pki::kClientsPrefix, pki::kRevocationsPrefix}) {
    for (const stelepb::Setting& each : view.Settings(prefix)) access.certificates.push_back(each);
  }
  return access;
}

stelepb::CopiedUsers UsersAfterRestore(const stelepb::CopiedUsers& point,
                                       stelepb::CopiedUsers newest) {
  for (const authpb::Role& role : point.roles()) {
    const auto has_it = [&](const auto& user) {
      return storage::AuthState::HasRole(user, role.name());
    };
    if (!std::ranges::contains(newest.roles(), role.name(), &authpb::Role::name) &&
        std::ranges::none_of(newest.users(), has_it)) {
      *newest.add_roles() = role;
    }
  }
  if (newest.enabled() || !point.enabled()) return newest;
  newest.set_enabled(true);
  // While authentication was off, root may have been deleted, or have lost its role.
  const std::string name(storage::kRootName);
  const auto found = std::ranges::find(*newest.mutable_users(), name, &authpb::User::name);
  const auto former = std::ranges::find(point.users(), name, &authpb::User::name);
  if (found != newest.mutable_users()->end()) {
    if (!storage::AuthState::HasRole(*found, name)) found->add_roles(name);
  } else if (former != point.users().end()) {
    *newest.add_users() = *former;
  }
  return newest;
}

std::vector<std::string> DescribeChanges(const stelepb::CopiedUsers& before,
                                         const stelepb::CopiedUsers& after) {
  std::vector<std::string> lines;
  if (before.enabled() != after.enabled()) {
    lines.emplace_back(after.enabled() ? "turned authentication on" : "turned authentication off");
  }
  std::map<std::string, std::string> added = AccessItems(after);
  for (const auto& [item, password] : AccessItems(before)) {
    const auto kept = added.extract(item);
    if (kept.empty()) {
      lines.push_back("removed " + item);
    } else if (kept.mapped() != password) {
      lines.push_back("changed the password of " + item);
    }
  }
  for (const auto& [item, password] : added) lines.push_back("added " + item);
  return lines;
}

std::vector<stelepb::SettingChange> CertificateChanges(const AccessState& point,
                                                       const AccessState& newest) {
  std::vector<stelepb::SettingChange> changes;
  // Removals come first, because the number of settings is limited.
  for (const stelepb::Setting& setting : point.certificates) {
    if (!setting.name().starts_with(pki::kClientsPrefix)) continue;
    changes.emplace_back().set_name(setting.name());
    changes.back().set_remove(true);
  }
  for (const stelepb::Setting& setting : newest.certificates) {
    changes.emplace_back().set_name(setting.name());
    changes.back().set_value(setting.value());
  }
  return changes;
}

}  // namespace stele::archive
