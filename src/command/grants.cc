#include "src/command/grants.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/command/runner.h"

namespace stele::cli {
namespace {

// A transaction needs the permissions of both branches, and without compares it takes the first.
bool IsDenied(const client::Caller& caller, const KeyGrant& grant) {
  etcdserverpb::TxnRequest probe;
  if (grant.access != KeyGrant::Access::kWrite) {
    *probe.add_failure()->mutable_request_range() = client::GetOf(grant.range);
  }
  if (grant.access != KeyGrant::Access::kRead) {
    *probe.add_failure()->mutable_request_delete_range() = client::DeleteOf(grant.range);
  }
  return absl::IsPermissionDenied(caller.client->Txn(probe, caller.options).status());
}

}  // namespace

std::string GrantCommand(const KeyGrant& grant) {
  const std::string zero(1, '\0');
  const auto& [first, end] = grant.range;
  const std::string key = first == zero ? "" : first;
  std::string words = grant.access == KeyGrant::Access::kRead    ? "read"
                      : grant.access == KeyGrant::Access::kWrite ? "write"
                                                                 : "readwrite";
  const bool is_prefix = end == client::KeyRange::Prefix(key).end;
  if (is_prefix || end == zero) words += is_prefix ? " --prefix" : " --from-key";
  if (key.starts_with('-') || end.starts_with('-')) words += " --";
  absl::StrAppend(&words, " ", AsArgument(key));
  if (!is_prefix && end != zero && !end.empty()) absl::StrAppend(&words, " ", AsArgument(end));
  return "stele role grant-permission ROLE " + words;
}

absl::Status WithGrantAdvice(const absl::Status& status, const std::vector<KeyGrant>& grants) {
  if (!absl::IsPermissionDenied(status) || grants.empty()) return status;
  std::string message = absl::StrCat(
      status.message().substr(0, status.message().find(kGrantAdviceStart)), kGrantAdviceStart);
  for (const KeyGrant& grant : grants) {
    absl::StrAppend(&message, grants.size() == 1 ? " " : "\n  ", GrantCommand(grant));
  }
  return absl::PermissionDeniedError(message);
}

std::vector<KeyGrant> MissingGrants(const client::Caller& caller,
                                    const std::vector<KeyGrant>& needed) {
  std::vector<KeyGrant> missing;
  for (const KeyGrant& grant : needed) {
    const bool is_covered = std::ranges::any_of(missing, [&grant](const KeyGrant& other) {
      return other.range.key == grant.range.key && other.range.end == grant.range.end &&
             (other.access == grant.access || other.access == KeyGrant::Access::kReadWrite);
    });
    if (!is_covered && IsDenied(caller, grant)) missing.push_back(grant);
  }
  return missing;
}

absl::Status WithMissingGrants(const absl::Status& status, const client::Caller& caller,
                               const std::vector<KeyGrant>& needed) {
  return absl::IsPermissionDenied(status) ? WithGrantAdvice(status, MissingGrants(caller, needed))
                                          : status;
}

absl::Status WithRootAdvice(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status)) return status;
  return absl::PermissionDeniedError("permission denied: this needs a user with the root role");
}

}  // namespace stele::cli
