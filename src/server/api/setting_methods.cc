#include "src/server/api/setting_methods.h"

#include <memory>
#include <string>
#include <utility>

#include "proto/stele.pb.h"
#include "src/server/rpc/guard.h"
#include "src/server/rpc/headers.h"
#include "src/server/rpc/queue_keys.h"

namespace stele::server {
namespace {

// The use of a prefix tells no more than a read of its keys.
bool IsOwn(const stelepb::QuotaUse& use, const std::string& user, CallGuard* guard, Call& call,
           const storage::ReadView& view) {
  if (use.is_user()) return use.name() == user;
  etcdserverpb::RangeRequest keys;
  keys.set_key(use.name().empty() ? std::string(1, '\0') : use.name());
  keys.set_range_end(PrefixEnd(use.name()));
  return MayRead(guard, call, view, keys).ok();
}

}  // namespace

void AddSettingMethods(const ClientPorts& ports, MethodRows* rows) {
  rows->AddUnary<stelepb::QuotasRequest>(
      "/stelepb.Stele/Quotas", ports.facts,
      [facts = ports.facts, reader = ports.reader, guard = ports.guard, quotas = ports.quotas](
          const std::shared_ptr<Call>& call, std::unique_ptr<stelepb::QuotasRequest> request) {
        const Reader::View view = reader->Serializable();
        const auto user = OwnerOfList(guard, *call, *view, request->only_own());
        if (!user.ok()) return call->Finish(user.status());
        stelepb::QuotasResponse response;
        if (quotas != nullptr) {
          for (stelepb::QuotaUse& use : quotas->Use(*view)) {
            if (*user && !IsOwn(use, **user, guard, *call, *view)) continue;
            *response.add_quotas() = std::move(use);
          }
        }
        FillHeader(*facts, view->current_revision(), response.mutable_header());
        call->Reply(response.SerializeAsString());
      });
  rows->AddUnary<stelepb::ListSettingsRequest>(
      "/stelepb.Stele/ListSettings", ports.facts,
      [facts = ports.facts, reader = ports.reader](
          const std::shared_ptr<Call>& call,
          std::unique_ptr<stelepb::ListSettingsRequest> request) {
        reader->Linearizable(
            [facts, call, request = std::move(request)](const absl::StatusOr<Reader::View>& view) {
              if (!view.ok()) return call->Finish(view.status());
              stelepb::ListSettingsResponse response;
              for (stelepb::Setting& setting : (*view)->Settings(request->prefix())) {
                *response.add_settings() = std::move(setting);
              }
              FillHeader(*facts, (*view)->current_revision(), response.mutable_header());
              call->Reply(response.SerializeAsString());
            });
      });
  rows->AddUnary<stelepb::FollowRequest>(
      "/stelepb.Stele/Follow", ports.facts,
      [facts = ports.facts, follow = ports.follow](
          const std::shared_ptr<Call>& call, std::unique_ptr<stelepb::FollowRequest> request) {
        follow(*request, [facts, call](absl::StatusOr<stelepb::FollowResponse> response) {
          if (!response.ok()) return call->Finish(response.status());
          ReplyWithHeader(*facts, call.get(), &*response);
        });
      });
  rows->AddUnary<stelepb::SettingChange>(
      "/stelepb.Stele/ChangeSetting", ports.facts,
      [facts = ports.facts, proposer = ports.proposer](
          const std::shared_ptr<Call>& call, std::unique_ptr<stelepb::SettingChange> request) {
        stelepb::Command command;
        command.set_allocated_setting(request.release());
        proposer->ProposeFor(call, &command, [facts, call](const storage::CommandResult& result) {
          if (!result.status.ok()) return call->Finish(result.status);
          stelepb::ChangeSettingResponse response;
          response.set_version(result.index.value);
          FillHeader(*facts, result.revision, response.mutable_header());
          call->Reply(response.SerializeAsString());
        });
      });
}

}  // namespace stele::server
