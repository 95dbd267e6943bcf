#include "src/server/api/history_methods.h"

#include <memory>
#include <string>
#include <utility>

#include "proto/stele.pb.h"
#include "src/server/api/folders.h"
#include "src/server/api/large_answers.h"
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
// responses. `read(view, request, &response)` returns a status.
template <class Request, class Response, class Read>
void AddSlowRead(const std::string& path, const ClientPorts& ports, MethodRows* rows, Read read) {
  const auto respond = [path, read, facts = ports.facts, guard = ports.guard](
                           const storage::ReadView& view, const Request& request, Call* call) {
    Response response;
    absl::Status status = CheckInView(guard, path, *call, view, request);
    if (status.ok()) status = read(view, request, &response);
    if (!status.ok()) return call->Finish(status);
    FillHeader(*facts, view.current_revision(), response.mutable_header());
    call->Reply(response.SerializeAsString());
  };
  rows->AddUnary<Request>(
      path, ports.facts,
      [respond, reader = ports.reader, large = ports.large_answers](
          const std::shared_ptr<Call>& call, std::shared_ptr<const Request> request) {
        reader->Linearizable(
            [respond, large, call, request](const absl::StatusOr<Reader::View>& view) {
              if (!view.ok()) return call->Finish(view.status());
              auto make = [respond, call, request, view = *view] {
                respond(*view, *request, call.get());
              };
              large == nullptr ? make() : large->Add(call, std::move(make));
            });
      });
}

}  // namespace

void AddHistoryMethods(const ClientPorts& ports, MethodRows* rows) {
  AddSlowRead<stelepb::HistoryRequest, stelepb::HistoryResponse>(
      "/stelepb.Stele/History", ports, rows,
      [](const storage::ReadView& view, const auto& request, auto* response) {
        return view.ReadChangeLog(request, response);
      });
  AddSlowRead<stelepb::RevisionAtRequest, stelepb::RevisionAtResponse>(
      "/stelepb.Stele/RevisionAt", ports, rows,
      [](const storage::ReadView& view, const auto& request, auto* response) {
        return view.RevisionAt(request.time_ms(), response);
      });
  AddSlowRead<stelepb::ListFolderRequest, stelepb::ListFolderResponse>("/stelepb.Stele/ListFolder",
                                                                       ports, rows, &ListFolder);
}

}  // namespace stele::server
