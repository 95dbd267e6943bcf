#include "src/server/auth/auth_gate.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "proto/rpc.pb.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;

constexpr absl::string_view kBearer = "Bearer ";

std::optional<std::string> TokenSent(const Call& call) {
  std::optional<std::string> token = call.credentials();
  if (token && absl::StartsWithIgnoreCase(*token, kBearer)) token->erase(0, kBearer.size());
  return token;
}

// What may be answered from whatever this member has must not wait for a leader.
bool IsSerializable(const google::protobuf::Message& request) {
  return request.GetDescriptor() == pb::RangeRequest::descriptor() &&
         static_cast<const pb::RangeRequest&>(request).serializable();
}

bool OnlyLooks(const google::protobuf::Message& request) {
  return request.GetDescriptor() == pb::AlarmRequest::descriptor() &&
         static_cast<const pb::AlarmRequest&>(request).action() == pb::AlarmRequest::GET;
}

storage::KeysOfLease KeysIn(const storage::ReadView& view) {
  return [&view](std::int64_t lease, std::string_view from) {
    return view.LeaseKeyPage(lease, from, storage::kCheckedKeyBytes);
  };
}

// Requests for keys get the error that sends clients to another member.
absl::Status RefusalInDoubt(const MethodRow& row) {
  if (row.add_needs != nullptr) return storage::NotServingError();
  if (row.access != MethodAccess::kRoot || row.path == "/stelepb.Stele/Follow") {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      "the followed cluster refuses this member, so its users may be out of date. See `stele "
      "follow status`, or restart the member without --follow to use its copy as it is");
}

stelepb::Caller CallerOf(const Call& call) {
  const Call::CallerPtr caller = call.caller();
  return caller == nullptr ? stelepb::Caller() : *caller;
}

}  // namespace

void AuthGate::Check(const std::string& path, const std::shared_ptr<Call>& call,
                     const google::protobuf::Message& request, Done done) {
  const MethodRow* const row = FindMethodRow(path);
  const Verdict verdict = Judge(row, *call, request, *reader_->Serializable());
  const bool is_final = verdict.status.ok() || !verdict.may_be_stale || IsSerializable(request);
  // Another member may know the token or the permission.
  const bool needs_cluster =
      !is_final || (verdict.may_be_stale && absl::IsUnauthenticated(verdict.status));
  if (needs_cluster && options_.facts != nullptr && options_.facts->service().refuses_requests()) {
    return done(storage::NotServingError());
  }
  if (is_final) return done(verdict.status);
  reader_->Linearizable([this, row, call, &request,
                         done = std::move(done)](absl::StatusOr<Reader::View> view) mutable {
    if (!view.ok()) return done(view.status());
    done(Judge(row, *call, request, **view).status);
  });
}

AuthGate::Verdict AuthGate::Judge(const MethodRow* row, Call& call,
                                  const google::protobuf::Message& request,
                                  const storage::ReadView& view) const {
  if (row != nullptr && IsLockedOut()) {
    if (absl::Status refused = RefusalInDoubt(*row); !refused.ok()) return {refused};
  }
  const storage::AuthState& auth = view.auth();
  if (!auth.enabled()) return {absl::OkStatus()};
  if (row == nullptr) return {storage::PermissionDeniedError()};
  if (row->access == MethodAccess::kOpen) return {absl::OkStatus()};
  if (Verdict unknown = Identify(call, view); !unknown.status.ok()) return unknown;
  stelepb::Caller caller = CallerOf(call);
  if (caller.user().empty()) return {storage::UserEmptyError(), true};
  switch (row->access) {
    case MethodAccess::kUser:
      return {auth.CheckUser(caller), true};
    case MethodAccess::kRoot:
      return {auth.CheckRoot(caller), true};
    case MethodAccess::kUserToLook:
      return {OnlyLooks(request) ? auth.CheckUser(caller) : auth.CheckRoot(caller), true};
    case MethodAccess::kKeysByNow:
      caller.set_auth_revision(auth.revision());
      [[fallthrough]];
    case MethodAccess::kKeys: {
      storage::RequestNeeds needs;
      row->add_needs(request, &needs);
      return {storage::CheckNeeds(auth, caller, needs, KeysIn(view)), true};
    }
    case MethodAccess::kOpen:
      break;
  }
  return {absl::OkStatus()};
}

AuthGate::Verdict AuthGate::Identify(Call& call, const storage::ReadView& view) const {
  auto caller = std::make_shared<stelepb::Caller>();
  caller->set_auth_revision(view.auth().revision());
  if (const std::optional<std::string> token = TokenSent(call)) {
    if (signer_ != nullptr) {
      const std::optional<TokenClaims> claims = signer_->Verify(*token);
      if (!claims) return {storage::InvalidAuthTokenError()};
      caller->set_user(claims->user);
      caller->set_auth_revision(claims->auth_revision);
      call.set_token_expiry(claims->expiry);
    } else {
      const std::optional<ParsedToken> parsed = ParseToken(*token);
      std::optional<std::string> user;
      if (parsed) user = tokens_->Use(*parsed);
      if (!user) {
        // A member that lags has not heard of a new token yet.
        return {storage::InvalidAuthTokenError(), parsed && parsed->index > view.applied_index()};
      }
      caller->set_user(*std::move(user));
    }
  } else if (options_.trust_common_names) {
    caller->set_user(call.certificate_name());
  }
  call.set_caller(std::move(caller));
  return {absl::OkStatus()};
}

absl::Status AuthGate::KnowCaller(Call& call, const storage::ReadView& view) const {
  const Call::CallerPtr caller = call.caller();
  const bool is_fresh = caller != nullptr && caller->auth_revision() >= view.auth().revision();
  return is_fresh ? absl::OkStatus() : Identify(call, view).status;
}

absl::Status AuthGate::CheckRead(Call& call, const storage::ReadView& view,
                                 const storage::RequestNeeds& needs) {
  if (!view.auth().enabled()) return absl::OkStatus();
  if (absl::Status unknown = KnowCaller(call, view); !unknown.ok()) return unknown;
  return storage::CheckNeeds(view.auth(), CallerOf(call), needs, KeysIn(view));
}

absl::Status AuthGate::CheckRoot(Call& call, const storage::ReadView& view, bool otherwise) {
  if (!view.auth().enabled()) return absl::OkStatus();
  if (absl::Status unknown = KnowCaller(call, view); !unknown.ok()) return unknown;
  const stelepb::Caller caller = CallerOf(call);
  if (absl::Status nobody = view.auth().CheckUser(caller); !nobody.ok()) return nobody;
  return otherwise ? absl::OkStatus() : view.auth().CheckRoot(caller);
}

bool AuthGate::Renew(Call& call) {
  const std::uint64_t before = CallerOf(call).auth_revision();
  const Reader::View view = reader_->Serializable();
  return Identify(call, *view).status.ok() && CallerOf(call).auth_revision() > before;
}

}  // namespace stele::server
