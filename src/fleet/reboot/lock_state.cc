#include "src/fleet/reboot/lock_state.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::reboot {

constexpr size_t kMaxNameBytes = 253;

template <typename Visitor>
void Fields(Visitor& field, Holder& holder) {
  field("id", holder.claim.id);
  field("member", holder.claim.member);
  field("addresses", holder.claim.addresses);
  field("members", holder.members);
  field("since", holder.since);
}

template <typename Visitor>
void Fields(Visitor& field, Group& group) {
  field("name", group.name);
  field("max", group.max);
  field("windows", group.windows);
  field("time_zone", group.time_zone);
  field("holders", group.holders);
}

template <typename Visitor>
void Fields(Visitor& field, LockState& state) {
  field("groups", state.groups);
}

bool Group::IsHeldBy(const std::string& id) const {
  return std::ranges::any_of(holders, [&id](const Holder& each) { return each.claim.id == id; });
}

const Group* LockState::Find(const std::string& name) const {
  const auto found = std::ranges::find(groups, name, &Group::name);
  return found == groups.end() ? nullptr : &*found;
}

Group& LockState::FindOrAdd(const std::string& name) {
  const auto found = std::ranges::find(groups, name, &Group::name);
  return found == groups.end() ? groups.emplace_back(Group{name}) : *found;
}

absl::Status ValidateGroupName(const std::string& name) {
  const auto allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-';
  };
  if (!name.empty() && name.size() <= kMaxNameBytes && std::ranges::all_of(name, allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("group ", Quoted(name), " must have 1 to 253 letters, digits, `.` or `-`"));
}

absl::Status ValidateHolderId(const std::string& id) {
  if (!id.empty() && id.size() <= kMaxNameBytes && id == Printable(id)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "ID ", Quoted(id), " must be 1 to 253 bytes of text without control characters"));
}

absl::Status UnknownGroup(const std::string& name) {
  return absl::NotFoundError(absl::StrCat("group ", Quoted(name),
                                          " does not exist; create it with `stele reboot-lock "
                                          "set-max 1 --group ",
                                          Printable(name), "`"));
}

std::string EncodeLockState(const LockState& state) { return EncodeRecord(state); }

absl::StatusOr<LockState> DecodeLockState(std::string_view text) {
  absl::StatusOr<LockState> state = DecodeRecord<LockState>(text);
  if (state.ok()) return state;
  return absl::FailedPreconditionError(
      absl::StrCat("the record ", kLockKey, " is unusable: ", state.status().message(),
                   "; correct it, or delete it while no host is rebooting"));
}

}  // namespace stele::fleet::reboot
