#include "src/fleet/daemon/exec_api.h"

#include <httplib.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/system/log.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {
namespace {

constexpr size_t kMaxExecSessions = 16;

}  // namespace

void Answer(httplib::Response& response, int code, const std::string& text) {
  response.status = code;
  response.set_content(text + "\n", "text/plain; charset=utf-8");
}

absl::Status ExecApi::SpendTicket(const std::string& key, const std::string& body) {
  STELE_TRY_ASSIGN(const Entry ticket, ReadEntry(client_, key));
  if (ticket.value != Sha256Hex(body)) return absl::NotFoundError("");
  const absl::StatusOr<Outcome> spent = CommitTransaction(
      client_, {{{key, Guard::Field::kModRevision, ticket.mod_revision}}, {{key, std::nullopt}}});
  return spent.ok() && !spent->succeeded ? absl::NotFoundError("") : spent.status();
}

void ExecApi::Start(const std::string& secret, const std::string& body,
                    httplib::Response& response) {
  const absl::StatusOr<ExecRequest> request = DecodeExecRequest(body);
  if (!request.ok() || !ValidateJobName(request->job).ok() || request->command.empty()) {
    return Answer(response, 400, "run commands with `stele fleet exec`");
  }
  const absl::Status spent = SpendTicket(ExecTicketKey(request->job, secret), body);
  if (absl::IsNotFound(spent)) {
    return Answer(response, 403, "the ticket is not valid for this command");
  }
  if (!spent.ok()) return Answer(response, 503, "the agent cannot ask the store for permission");
  if (const absl::Status owned = docker_.CheckOwner(request->instance, request->job); !owned.ok()) {
    return Answer(response, absl::IsNotFound(owned) ? 404 : 503, std::string(owned.message()));
  }
  const std::string name = Sha256Hex(secret);
  const auto forget = [this, name](bool /*success*/) {
    const std::scoped_lock lock(mutex_);
    sessions_.erase(name);
  };
  if (const std::scoped_lock lock(mutex_);
      sessions_.size() >= kMaxExecSessions || !sessions_.emplace(name, nullptr).second) {
    return Answer(response, 429, "too many commands are running on this host");
  }
  const absl::StatusOr<std::shared_ptr<ExecSession>> session =
      ExecSession::Start(docker_, *request);
  if (!session.ok()) {
    forget(false);
    return Answer(response, 502, std::string(session.status().message()));
  }
  // The arguments may be secret.
  LogInfo(absl::StrCat("running ", Quoted(request->command.front()), " in ", request->instance));
  {
    const std::scoped_lock lock(mutex_);
    sessions_[name] = *session;
  }
  response.status = 200;
  response.set_chunked_content_provider(
      "application/octet-stream",
      [command = *session](size_t /*offset*/, httplib::DataSink& sink) {
        for (std::optional<std::string> frames = Frame(FrameKind::kStarted, ""); frames;
             frames = command->Read()) {
          if (!(frames->empty() ? sink.is_writable()
                                : sink.write(frames->data(), frames->size()))) {
            return false;
          }
        }
        const std::string result = command->Result();
        sink.write(result.data(), result.size());
        sink.done();
        return true;
      },
      forget);
}

void ExecApi::TakeInput(const std::string& secret, const httplib::Request& request,
                        const std::string& body, httplib::Response& response) {
  std::unique_lock lock(mutex_);
  const auto found = sessions_.find(Sha256Hex(secret));
  const std::shared_ptr<ExecSession> session = found == sessions_.end() ? nullptr : found->second;
  lock.unlock();
  if (session == nullptr) return Answer(response, 404, "the command has ended");
  int64_t rows = 0;
  int64_t columns = 0;
  if (absl::SimpleAtoi(request.get_param_value("rows"), &rows) &&
      absl::SimpleAtoi(request.get_param_value("columns"), &columns)) {
    session->Resize(rows, columns);
  }
  const absl::StatusOr<size_t> taken = session->Write(body);
  if (!taken.ok()) return Answer(response, 404, std::string(taken.status().message()));
  if (request.has_param("end")) session->EndInput();
  Answer(response, 200, absl::StrCat(*taken));
}

}  // namespace stele::fleet
