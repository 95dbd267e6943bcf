// The methods of Auth without passwords and tokens: roles, permissions, and what there is.
#include <memory>
#include <string>
#include <utility>

#include "src/server/api/auth.h"
#include "src/server/api/auth_change.h"
#include "src/server/rpc/headers.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using CallPtr = std::shared_ptr<Call>;
using storage::AuthState;

// Adds a row that proposes a change as it was asked for. `take` moves the request into the command.
template <class Request, class Response, class Take>
void AddChange(const char* path, const ClientPorts& ports, MethodRows* rows, Take take) {
  rows->AddUnary<Request>(path, ports.facts,
                          [ports, take](const CallPtr& call, std::unique_ptr<Request> request) {
                            stelepb::Command command;
                            *take(*command.mutable_auth()) = std::move(*request);
                            AnswerAuthChange<Response>(ports, call, &command);
                          });
}

// Adds a row that answers from a view; `fill` may say what is wrong instead.
template <class Request, class Response, class Fill>
void AddQuestion(const char* path, const ClientPorts& ports, MethodRows* rows, Fill fill) {
  rows->AddUnary<Request>(
      path, ports.facts, [ports, fill](const CallPtr& call, std::unique_ptr<Request> request) {
        ports.reader->Linearizable([ports, fill, call, request = std::move(request)](
                                       absl::StatusOr<Reader::View> view) {
          if (!view.ok()) return call->Finish(view.status());
          Response response;
          if (absl::Status wrong = fill(ports, *call, **view, *request, &response); !wrong.ok()) {
            return call->Finish(wrong);
          }
          response.mutable_header()->set_revision((*view)->current_revision());
          ReplyWithHeader(*ports.facts, call.get(), &response);
        });
      });
}

// Whether the caller may ask for what is root's, or its own.
absl::Status CheckAsker(const ClientPorts& ports, Call& call, const storage::ReadView& view,
                        const std::function<bool(const std::string& user)>& is_own) {
  if (ports.guard == nullptr || !view.auth().enabled()) return absl::OkStatus();
  if (absl::Status nobody = ports.guard->CheckRoot(call, view, true); !nobody.ok()) return nobody;
  const Call::CallerPtr caller = call.caller();
  return ports.guard->CheckRoot(call, view, caller != nullptr && is_own(caller->user()));
}

absl::Status FillUser(const ClientPorts& ports, Call& call, const storage::ReadView& view,
                      const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse* response) {
  absl::Status may = CheckAsker(
      ports, call, view, [&](const std::string& caller) { return caller == request.name(); });
  if (!may.ok()) return may;
  const authpb::User* user = view.auth().FindUser(request.name());
  if (user == nullptr) return storage::UserNotFoundError();
  *response->mutable_roles() = user->roles();
  return absl::OkStatus();
}

absl::Status FillRole(const ClientPorts& ports, Call& call, const storage::ReadView& view,
                      const pb::AuthRoleGetRequest& request, pb::AuthRoleGetResponse* response) {
  absl::Status may = CheckAsker(ports, call, view, [&](const std::string& caller) {
    const authpb::User* user = view.auth().FindUser(caller);
    return user != nullptr && AuthState::HasRole(*user, request.role());
  });
  if (!may.ok()) return may;
  const authpb::Role* role = view.auth().FindRole(request.role());
  if (role == nullptr) return storage::RoleNotFoundError();
  if (role->name() == storage::kRootName) {
    // Nothing has to be granted to root.
    authpb::Permission* all = response->add_perm();
    all->set_permtype(authpb::Permission::READWRITE);
    all->set_range_end(std::string(1, '\0'));
    return absl::OkStatus();
  }
  *response->mutable_perm() = role->keypermission();
  return absl::OkStatus();
}

void AddQuestions(const ClientPorts& ports, MethodRows* rows) {
  AddQuestion<pb::AuthUserGetRequest, pb::AuthUserGetResponse>("/etcdserverpb.Auth/UserGet", ports,
                                                               rows, FillUser);
  AddQuestion<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>("/etcdserverpb.Auth/RoleGet", ports,
                                                               rows, FillRole);
  AddQuestion<pb::AuthUserListRequest, pb::AuthUserListResponse>(
      "/etcdserverpb.Auth/UserList", ports, rows,
      [](const ClientPorts& asked, Call& call, const storage::ReadView& view,
         const pb::AuthUserListRequest& /*request*/, pb::AuthUserListResponse* response) {
        absl::Status may = CheckAsker(asked, call, view, [](const std::string&) { return false; });
        for (const auto& [name, user] : view.auth().users()) response->add_users(name);
        return may;
      });
  AddQuestion<pb::AuthRoleListRequest, pb::AuthRoleListResponse>(
      "/etcdserverpb.Auth/RoleList", ports, rows,
      [](const ClientPorts& asked, Call& call, const storage::ReadView& view,
         const pb::AuthRoleListRequest& /*request*/, pb::AuthRoleListResponse* response) {
        absl::Status may = CheckAsker(asked, call, view, [](const std::string&) { return false; });
        for (const auto& [name, role] : view.auth().roles()) response->add_roles(name);
        return may;
      });
}

}  // namespace

void AddRoleMethods(const ClientPorts& ports, MethodRows* rows) {
  using stelepb::AuthChange;
  AddQuestions(ports, rows);
  AddChange<pb::AuthEnableRequest, pb::AuthEnableResponse>(
      "/etcdserverpb.Auth/AuthEnable", ports, rows,
      [](AuthChange& change) { return change.mutable_enable(); });
  AddChange<pb::AuthDisableRequest, pb::AuthDisableResponse>(
      "/etcdserverpb.Auth/AuthDisable", ports, rows,
      [](AuthChange& change) { return change.mutable_disable(); });
  AddChange<pb::AuthUserDeleteRequest, pb::AuthUserDeleteResponse>(
      "/etcdserverpb.Auth/UserDelete", ports, rows,
      [](AuthChange& change) { return change.mutable_user_delete(); });
  AddChange<pb::AuthUserGrantRoleRequest, pb::AuthUserGrantRoleResponse>(
      "/etcdserverpb.Auth/UserGrantRole", ports, rows,
      [](AuthChange& change) { return change.mutable_user_grant_role(); });
  AddChange<pb::AuthUserRevokeRoleRequest, pb::AuthUserRevokeRoleResponse>(
      "/etcdserverpb.Auth/UserRevokeRole", ports, rows,
      [](AuthChange& change) { return change.mutable_user_revoke_role(); });
  AddChange<pb::AuthRoleAddRequest, pb::AuthRoleAddResponse>(
      "/etcdserverpb.Auth/RoleAdd", ports, rows,
      [](AuthChange& change) { return change.mutable_role_add(); });
  AddChange<pb::AuthRoleDeleteRequest, pb::AuthRoleDeleteResponse>(
      "/etcdserverpb.Auth/RoleDelete", ports, rows,
      [](AuthChange& change) { return change.mutable_role_delete(); });
  AddChange<pb::AuthRoleGrantPermissionRequest, pb::AuthRoleGrantPermissionResponse>(
      "/etcdserverpb.Auth/RoleGrantPermission", ports, rows,
      [](AuthChange& change) { return change.mutable_role_grant_permission(); });
  AddChange<pb::AuthRoleRevokePermissionRequest, pb::AuthRoleRevokePermissionResponse>(
      "/etcdserverpb.Auth/RoleRevokePermission", ports, rows,
      [](AuthChange& change) { return change.mutable_role_revoke_permission(); });
}

}  // namespace stele::server
