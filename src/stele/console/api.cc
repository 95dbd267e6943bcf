#include "src/stele/console/api.h"

#include <map>
#include <utility>

#include "src/command/grants.h"
#include "src/command/own_grants.h"
#include "src/command/refusal.h"
#include "src/stele/console/access_calls.h"
#include "src/stele/console/history_calls.h"
#include "src/stele/console/key_calls.h"
#include "src/stele/console/search_calls.h"
#include "src/stele/console/service_calls.h"
#include "src/stele/status/commands.h"
#include "src/stele/values/secrets.h"

namespace stele::console {
namespace {

// Of the calls whose refusals do not name them.
std::vector<cli::KeyGrant> GrantsOf(const std::string& call, Fields& fields) {
  using enum cli::KeyGrant::Access;
  if (call == "folder" || call == "search") return {cli::KeyGrant::Read(fields.Bytes("prefix"))};
  if (call == "key" || call == "history") return {{kRead, fields.Range()}};
  if (call.starts_with("preview-")) return {{kReadWrite, fields.Range()}};
  return {};
}

// The pages of locks and services show text that programs have stored.
void MaskStoredText(const std::string& field, bool is_metadata, Json& json) {
  if (json.is_structured()) {
    for (const auto& item : json.items()) MaskStoredText(item.key(), field == "meta", item.value());
  } else if (json.is_string() && is_metadata && values::IsSecretName(field)) {
    json = values::kMask;
  } else if (json.is_string() &&
             (is_metadata || field == "value" || field == "reason" || field == "note")) {
    json = values::MaskText(json.get<std::string>());
  }
}

}  // namespace

Api::Api(const cli::Session& session, const client::Caller& caller, bool allows_writes,
         std::shared_ptr<const values::Schema> schema, AddedCalls added)
    : session_(session),
      caller_(caller),
      allows_writes_(allows_writes),
      schema_(std::move(schema)),
      members_(status::SurveyorOf(session)),
      plans_(caller, allows_writes),
      added_(std::move(added)) {}

Answer Api::Call(const std::string& name, const Json& request) {
  Fields fields(request, schema_);
  Answer answer = Route(name, fields);
  if (answer.ok() && (name == "locks" || name.starts_with("service")) && fields.View().masks) {
    MaskStoredText("", /*is_metadata=*/false, *answer);
  }
  if (absl::IsUnavailable(answer.status()) || absl::IsDeadlineExceeded(answer.status())) {
    return absl::UnavailableError(cli::CallFailure(session_, answer.status()).message());
  }
  if (!absl::IsPermissionDenied(answer.status())) return answer;
  const absl::Status denied =
      cli::WithMissingGrants(answer.status(), caller_, GrantsOf(name, fields));
  const std::string message(denied.message());
  if (!cli::IsRefusal(message)) return denied;
  return absl::PermissionDeniedError(cli::CompleteRefusal(message));
}

Answer Api::Route(const std::string& name, Fields& fields) {
  const std::map<std::string, Answer (*)(const client::Caller&, Fields&)> reads = {
      {"revision", ReadRevision}, {"folder", ReadFolder}, {"search", SearchKeys}, {"key", ReadKey},
      {"history", ReadHistory},   {"leases", ReadLeases}, {"locks", ReadLocks}};
  if (const auto read = reads.find(name); read != reads.end()) return read->second(caller_, fields);
  if (name == "session") {
    return Json{{"allows_writes", allows_writes_},
                {"endpoints", session_.flags().endpoints},
                {"user", cli::OwnUser(caller_)}};
  }
  if (name == "access") return ReadAccess(caller_);
  if (name == "services") return ReadServices(caller_, fields);
  if (name == "service-timeline") return ReadServiceTimeline(caller_, fields);
  if (name == "lookup") return LookUpKey(caller_, fields);
  if (name == "overview") return members_.Overview();
  if (name == "watchers") return members_.Watchers();
  if (const auto call = added_.find(name); call != added_.end()) return call->second(fields);
  if (name == "preview-revert") return plans_.PreviewRevert(fields);
  if (name == "preview-undo") return plans_.PreviewUndo(fields);
  if (name == "preview-edit") return plans_.PreviewEdit(fields);
  if (name != "commit") return absl::NotFoundError("there is no such call; reload the page");
  if (allows_writes_) return plans_.Commit(fields);
  return absl::PermissionDeniedError("the console is read-only; start it with --allow-writes");
}

}  // namespace stele::console
