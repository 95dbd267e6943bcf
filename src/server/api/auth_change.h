// How changes of users and roles are answered.
#pragma once

#include <memory>

#include "src/server/rpc/headers.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Proposes and answers with a response that has a header only.
template <class Response>
void AnswerAuthChange(const ClientPorts& ports, const std::shared_ptr<Call>& call,
                      stelepb::Command* command) {
  ports.proposer->ProposeFor(call, command,
                             [facts = ports.facts, call](const storage::CommandResult& result) {
                               if (!result.status.ok()) return call->Finish(result.status);
                               Response response;
                               response.mutable_header()->set_revision(result.revision);
                               ReplyWithHeader(*facts, call.get(), &response);
                             });
}

}  // namespace stele::server
