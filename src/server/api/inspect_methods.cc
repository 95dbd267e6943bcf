#include "src/server/api/inspect_methods.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "proto/stele.pb.h"
#include "src/server/rpc/guard.h"
#include "src/server/rpc/headers.h"

namespace stele::server {
namespace {

template <class Response>
void ReplyAsOfNow(const ClientPorts& ports, Call* call, Response* response) {
  FillHeader(*ports.facts, ports.reader->Serializable()->current_revision(),
             response->mutable_header());
  call->Reply(response->SerializeAsString());
}

// `fill(&response)` may wait for the disk or take a millisecond, so it runs off the event loop.
template <class Request, class Response, class Fill>
void AddDescription(const char* path, const std::shared_ptr<const ClientPorts>& ports,
                    MethodRows* rows, const Fill& fill) {
  rows->AddUnary<Request>(
      path, ports->facts,
      [ports, fill](const std::shared_ptr<Call>& call, std::unique_ptr<Request> /*request*/) {
        auto respond = [ports, fill, call] {
          Response response;
          fill(&response);
          ReplyAsOfNow(*ports, call.get(), &response);
        };
        ports->in_turn ? ports->in_turn(std::move(respond)) : respond();
      });
}

}  // namespace

void AddInspectMethods(const ClientPorts& ports, const std::shared_ptr<RequestSampler>& sampler,
                       MethodRows* rows) {
  const auto shared = std::make_shared<const ClientPorts>(ports);
  AddDescription<stelepb::ReportRequest, stelepb::ReportResponse>("/stelepb.Stele/Report", shared,
                                                                  rows, ports.report);
  AddDescription<stelepb::ActivityRequest, stelepb::ActivityResponse>(
      "/stelepb.Stele/Activity", shared, rows,
      [sampler](stelepb::ActivityResponse* response) { sampler->Read(response); });
  rows->AddUnary<stelepb::WatchersRequest>(
      "/stelepb.Stele/Watchers", ports.facts,
      [shared](const std::shared_ptr<Call>& call,
               std::unique_ptr<stelepb::WatchersRequest> request) {
        constexpr std::int64_t kDefaultWatchers = 1000;
        constexpr std::int64_t kListedWatchersMax = 10'000;
        const std::int64_t limit = request->limit() <= 0
                                       ? kDefaultWatchers
                                       : std::min(request->limit(), kListedWatchersMax);
        const auto user =
            OwnerOfList(shared->guard, *call, *shared->reader->Serializable(), request->only_own());
        if (!user.ok()) return call->Finish(user.status());
        const auto reply = [shared, call](stelepb::WatchersResponse* response) {
          ReplyAsOfNow(*shared, call.get(), response);
        };
        if (shared->list_watchers) {
          return shared->list_watchers(static_cast<std::size_t>(limit), *user, reply);
        }
        stelepb::WatchersResponse none;
        reply(&none);
      });
}

}  // namespace stele::server
