#include "src/command/stele_calls.h"

#include "proto/stele.grpc.pb.h"
#include "src/base/change_message.h"
#include "src/client/unary_call.h"

namespace stele::client {
namespace {

using Stub = stelepb::Stele::Stub;

template <typename Request, typename Response>
absl::StatusOr<Response> CallStele(const Caller& caller, Method<Stub, Request, Response> method,
                                   const Request& request, CallKind kind = CallKind::kRead) {
  absl::StatusOr<Response> response =
      Call<stelepb::Stele>(*caller.client->connections(), kind, method, request, caller.options);
  if (!absl::IsUnimplemented(response.status())) return response;
  return absl::UnimplementedError(
      "this server is not Stele, or too old for this command; check --endpoints");
}

}  // namespace

const ClientOptions& OptionsOf(const Caller& caller) {
  return caller.client->connections()->options();
}

absl::StatusOr<stelepb::HistoryResponse> History(const Caller& caller,
                                                 const stelepb::HistoryRequest& request) {
  return CallStele(caller, &Stub::History, request);
}

absl::StatusOr<stelepb::RevisionAtResponse> RevisionAt(const Caller& caller, absl::Time time,
                                                       bool uses_archive) {
  stelepb::RevisionAtRequest request;
  request.set_use_archive(uses_archive);
  request.set_time_ms(absl::ToUnixMillis(time));
  return CallStele(caller, &Stub::RevisionAt, request);
}

absl::StatusOr<stelepb::ListFolderResponse> ListFolder(const Caller& caller,
                                                       const stelepb::ListFolderRequest& request) {
  return CallStele(caller, &Stub::ListFolder, request);
}

absl::StatusOr<etcdserverpb::TxnResponse> Commit(const Caller& caller,
                                                 const etcdserverpb::TxnRequest& request,
                                                 const std::string& message) {
  if (message.empty()) return CallStele(caller, &Stub::Commit, request, CallKind::kWrite);
  return Call<stelepb::Stele>(*caller.client->connections(), CallKind::kWrite, &Stub::Commit,
                              request, caller.options, {{kChangeMessageHeader, message}});
}

absl::StatusOr<etcdserverpb::TxnResponse> CommitOrTxn(const Caller& caller,
                                                      const etcdserverpb::TxnRequest& request,
                                                      const std::string& message) {
  absl::StatusOr<etcdserverpb::TxnResponse> response = Commit(caller, request, message);
  if (!absl::IsUnimplemented(response.status())) return response;
  return caller.client->Txn(request, caller.options);
}

absl::StatusOr<stelepb::ListSettingsResponse> ListSettings(const Caller& caller,
                                                           const std::string& prefix) {
  stelepb::ListSettingsRequest request;
  request.set_prefix(prefix);
  return CallStele(caller, &Stub::ListSettings, request);
}

absl::StatusOr<stelepb::ChangeSettingResponse> ChangeSetting(const Caller& caller,
                                                             const stelepb::SettingChange& change) {
  return CallStele(caller, &Stub::ChangeSetting, change, CallKind::kWrite);
}

absl::StatusOr<stelepb::FollowResponse> Follow(const Caller& caller,
                                               const stelepb::FollowRequest& request) {
  return CallStele(caller, &Stub::Follow, request);
}

absl::StatusOr<stelepb::ReportResponse> Report(const Caller& caller) {
  return CallStele(caller, &Stub::Report, stelepb::ReportRequest(), CallKind::kLocalRead);
}

absl::StatusOr<stelepb::ActivityResponse> Activity(const Caller& caller) {
  return CallStele(caller, &Stub::Activity, stelepb::ActivityRequest(), CallKind::kLocalRead);
}

absl::StatusOr<etcdserverpb::RangeResponse> RangeArchive(
    const Caller& caller, const etcdserverpb::RangeRequest& request) {
  return CallStele(caller, &Stub::RangeArchive, request);
}

absl::StatusOr<stelepb::CheckBackupResponse> CheckBackup(
    const Caller& caller, const stelepb::CheckBackupRequest& request) {
  return CallStele(caller, &Stub::CheckBackup, request);
}

absl::StatusOr<stelepb::QuotasResponse> Quotas(const Caller& caller, bool only_own) {
  stelepb::QuotasRequest request;
  request.set_only_own(only_own);
  return CallStele(caller, &Stub::Quotas, request, CallKind::kLocalRead);
}

absl::StatusOr<stelepb::WatchersResponse> Watchers(const Caller& caller,
                                                   const stelepb::WatchersRequest& request) {
  return CallStele(caller, &Stub::Watchers, request, CallKind::kLocalRead);
}

}  // namespace stele::client
