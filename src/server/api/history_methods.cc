#include "src/server/api/history_methods.h"

#include <memory>
#include <string>
#include <utility>

#include "proto/stele.pb.h"
#include "src/base/status_macros.h"
#include "src/server/api/archive_port.h"
#include "src/server/api/bounded_read.h"
#include "src/server/api/folders.h"
#include "src/server/api/validate.h"
#include "src/server/auth/method_access.h"
#include "src/server/rpc/headers.h"

namespace stele::server {
namespace {

// Users and roles may have changed since the call was admitted.
absl::Status CheckInView(CallGuard* guard, const std::string& path, Call& call,
                         const storage::ReadView& view, const google::protobuf::Message& request) {
  if (guard == nullptr || !view.auth().enabled()) return absl::OkStatus();
  storage::RequestNeeds needs;
  if (const MethodRow* row = FindMethodRow(path); row->add_needs != nullptr) {
    row->add_needs(request, &needs);
  }
  return guard->CheckRead(call, view, needs);
}

// A linearizable read that may take tens of milliseconds, and so waits its turn with the large
// responses. `read(view, request, bounds, &response)` returns a status. One that returns a page of
// a fixed size needs no bounds.
template <class Request, class Response, class Read>
void AddSlowRead(const std::string& path, const ClientPorts& ports, MethodRows* rows, Read read) {
  rows->AddUnary<Request>(
      path, ports.facts,
      [path, read, ports = std::make_shared<const ClientPorts>(ports)](
          const std::shared_ptr<Call>& call, const std::shared_ptr<const Request>& request) {
        ports->reader->Linearizable([=](const absl::StatusOr<Reader::View>& view) {
          if (!view.ok()) return call->Finish(view.status());
          LargeAnswers* const large = ports->large_answers.get();
          const auto respond = [=](storage::RangeBounds bounds) {
            Response response;
            STELE_TRY(CheckInView(ports->guard, path, *call, **view, *request));
            STELE_TRY(read(**view, *request, bounds, &response));
            response.mutable_header()->set_revision((*view)->current_revision());
            return SendResponse(*ports->facts, &response, bounds, large, call.get());
          };
          large == nullptr ? ReadWithinBudget(large, call, respond)
                           : ReadInTurn(*large, call, respond);
        });
      });
}

void AddCheckBackup(const ClientPorts& ports, ArchivePort* archive, MethodRows* rows) {
  rows->AddUnary<stelepb::CheckBackupRequest>(
      "/stelepb.Stele/CheckBackup", ports.facts,
      [archive, facts = ports.facts, in_background = ports.in_background](
          const std::shared_ptr<Call>& call, std::unique_ptr<stelepb::CheckBackupRequest> request) {
        if (archive == nullptr) return call->Finish(absl::UnimplementedError("stele: no backup"));
        in_background([archive, facts, call, request = std::move(request)] {
          if (call->ended()) return;
          absl::StatusOr<stelepb::CheckBackupResponse> response = archive->Check(*request);
          if (!response.ok()) return call->Finish(response.status());
          ReplyWithHeader(*facts, call.get(), &*response);
        });
      });
}

}  // namespace

void AddHistoryMethods(const ClientPorts& ports, ArchivePort* archive, MethodRows* rows) {
  AddSlowRead<stelepb::HistoryRequest, stelepb::HistoryResponse>(
      "/stelepb.Stele/History", ports, rows,
      [archive](const storage::ReadView& view, const auto& request, auto /*bounds*/,
                auto* response) {
        return archive == nullptr ? view.ReadChangeLog(request, response)
                                  : archive->History(view, request, response);
      });
  AddSlowRead<stelepb::RevisionAtRequest, stelepb::RevisionAtResponse>(
      "/stelepb.Stele/RevisionAt", ports, rows,
      [archive](const storage::ReadView& view, const auto& request, auto /*bounds*/,
                auto* response) {
        return archive == nullptr ? view.RevisionAt(request.time_ms(), response)
                                  : archive->RevisionAt(view, request, response);
      });
  AddSlowRead<etcdserverpb::RangeRequest, etcdserverpb::RangeResponse>(
      "/stelepb.Stele/RangeArchive", ports, rows,
      [archive](const storage::ReadView& view, const auto& request, auto bounds, auto* response) {
        STELE_TRY(ValidateRange(request));
        return archive == nullptr ? view.RangeWithin(request, {}, &bounds, response)
                                  : archive->Range(view, request, bounds, response);
      });
  AddCheckBackup(ports, archive, rows);
  AddSlowRead<stelepb::ListFolderRequest, stelepb::ListFolderResponse>(
      "/stelepb.Stele/ListFolder", ports, rows,
      [](const storage::ReadView& view, const auto& request, auto /*bounds*/, auto* response) {
        return ListFolder(view, request, response);
      });
}

}  // namespace stele::server
