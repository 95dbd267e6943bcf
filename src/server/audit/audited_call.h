// A call whose end is noted in the audit log: who asked, which method, for what, how it ended.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "google/protobuf/message.h"
#include "src/server/rpc/call.h"

namespace stele::server {

using NoteAudit = std::function<void(std::string line)>;

// `call` with a note at its end, to be used in its place. What the note says of the request is read
// off now: the keys it touches, and names; never a value, a password or a token.
std::shared_ptr<Call> Audited(std::shared_ptr<Call> call, const std::string& path,
                              const google::protobuf::Message& request, const NoteAudit& note);

// The note alone, of a request that is over as soon as it is judged. `revision`: 0 for none.
void NoteRequest(const Call& call, const std::string& path,
                 const google::protobuf::Message& request, const absl::Status& outcome,
                 std::int64_t revision, const NoteAudit& note);

}  // namespace stele::server
