// The calls of proto/stele.proto. With etcd, all of them fail with Unimplemented.
#pragma once

#include "absl/status/statusor.h"
#include "proto/stele.pb.h"
#include "src/client/client.h"

namespace stele::client {

// A client and the time that each of its calls may take.
struct Caller {
  Client* client = nullptr;  // not in a namespace
  CallOptions options = {};
};

// Among them are the credentials.
const ClientOptions& OptionsOf(const Caller& caller);

absl::StatusOr<stelepb::HistoryResponse> History(const Caller& caller,
                                                 const stelepb::HistoryRequest& request);
absl::StatusOr<stelepb::RevisionAtResponse> RevisionAt(const Caller& caller, absl::Time time,
                                                       bool uses_archive = false);
absl::StatusOr<etcdserverpb::RangeResponse> RangeArchive(const Caller& caller,
                                                         const etcdserverpb::RangeRequest& request);
absl::StatusOr<stelepb::ListFolderResponse> ListFolder(const Caller& caller,
                                                       const stelepb::ListFolderRequest& request);
// Commit, or a plain Txn without the message on a server that lacks it.
absl::StatusOr<etcdserverpb::TxnResponse> CommitOrTxn(const Caller& caller,
                                                      const etcdserverpb::TxnRequest& request,
                                                      const std::string& message);
// History shows `message` with the changes.
absl::StatusOr<etcdserverpb::TxnResponse> Commit(const Caller& caller,
                                                 const etcdserverpb::TxnRequest& request,
                                                 const std::string& message = "");
absl::StatusOr<stelepb::ListSettingsResponse> ListSettings(const Caller& caller,
                                                           const std::string& prefix);
absl::StatusOr<stelepb::ChangeSettingResponse> ChangeSetting(const Caller& caller,
                                                             const stelepb::SettingChange& change);
absl::StatusOr<stelepb::FollowResponse> Follow(const Caller& caller,
                                               const stelepb::FollowRequest& request);

// These describe the member that answers, so use a client of one endpoint.
absl::StatusOr<stelepb::ReportResponse> Report(const Caller& caller);
absl::StatusOr<stelepb::ActivityResponse> Activity(const Caller& caller);
absl::StatusOr<stelepb::CheckBackupResponse> CheckBackup(
    const Caller& caller, const stelepb::CheckBackupRequest& request);
absl::StatusOr<stelepb::QuotasResponse> Quotas(const Caller& caller, bool only_own = false);
absl::StatusOr<stelepb::WatchersResponse> Watchers(const Caller& caller,
                                                   const stelepb::WatchersRequest& request);

}  // namespace stele::client
