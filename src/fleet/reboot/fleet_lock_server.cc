#include "src/fleet/reboot/fleet_lock_server.h"

#include <httplib.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/http/server.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/reboot/host_addresses.h"

namespace stele::fleet::reboot {
namespace {

constexpr char kLockPath[] = "/v1/pre-reboot";
constexpr char kUnlockPath[] = "/v1/steady-state";
constexpr size_t kMaxBodyBytes = 8 << 10;

struct HttpOutcome {
  int status = 200;
  std::string kind = {};  // of an error
  std::string value = {};
};

struct ClientParams {
  std::string id;
  std::string group;
};

template <typename Visitor>
void Fields(Visitor& field, ClientParams& params) {
  field("id", params.id);
  field("group", params.group);
}

std::optional<ClientParams> ParseClientParams(const std::string& body) {
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  const auto found = json.find("client_params");
  ClientParams params;
  if (found == json.end() || !FromJson(*found, params).empty()) return std::nullopt;
  return params;
}

HttpOutcome OutcomeOf(const absl::Status& status, const char* failure_kind) {
  if (status.ok()) return {};
  const std::string message(status.message());
  if (absl::IsNotFound(status)) return {400, "unknown_group", message};
  return {503, failure_kind, message};
}

const char* KindOf(Refusal::Reason reason) {
  switch (reason) {
    case Refusal::Reason::kFull:
      return "failed_lock_semaphore_full";
    case Refusal::Reason::kOutsideWindow:
      return "failed_lock_outside_window";
    case Refusal::Reason::kQuorum:
      return "failed_lock_quorum";
  }
  return "failed_lock";
}

void Respond(const HttpOutcome& outcome, httplib::Response& response) {
  response.status = outcome.status;
  if (outcome.kind.empty()) return;
  response.set_content(JsonText(StringMap{{"kind", outcome.kind}, {"value", outcome.value}}) + "\n",
                       "application/json");
}

// Flatcar's client adds its own slash to a base URL that ends with one.
std::string PathOf(const httplib::Request& request) {
  std::string path;
  for (const char next : request.path) {
    if (next != '/' || !path.ends_with('/')) path += next;
  }
  return path;
}

bool RefuseUnknown(const httplib::Request& request, httplib::Response& response) {
  const std::string path = PathOf(request);
  const bool known = path == kLockPath || path == kUnlockPath;
  if (known && request.method == "POST") return false;
  if (known) response.set_header("Allow", "POST");
  Respond({known ? 405 : 404, "unknown_request",
           absl::StrCat("use POST ", kLockPath, " or POST ", kUnlockPath)},
          response);
  return true;
}

class HttpLockServer final : public FleetLockServer {
 public:
  HttpLockServer(const RebootLock& lock, FleetLockOptions options)
      : lock_(lock), options_(std::move(options)) {}

  std::string url() const override {
    return (options_.cert_file.empty() ? "http://" : "https://") + http_->address().ToString();
  }

  absl::Status Listen() {
    auto server = http::Server::Start(
        {.listen = options_.listen,
         .handlers = {RefuseUnknown, std::bind_front(&HttpLockServer::Serve, this)},
         .limits = {.body_bytes = kMaxBodyBytes},
         .tls = {options_.cert_file, options_.key_file, options_.trusted_ca_file},
         .warn = options_.log});
    if (absl::IsUnavailable(server.status())) {
      return absl::UnavailableError(
          absl::StrCat(server.status().message(), "; choose a free address of this host"));
    }
    if (!server.ok()) return server.status();
    http_ = *std::move(server);
    return absl::OkStatus();
  }

 private:
  void Serve(const httplib::Request& request, const absl::StatusOr<std::string>& body,
             httplib::Response& response) const {
    const std::optional<ClientParams> params = body.ok() ? ParseClientParams(*body) : std::nullopt;
    const HttpOutcome outcome = Handle(request, params);
    options_.log(Printable(
        absl::StrCat(request.remote_addr, " ", PathOf(request), " ",
                     params ? absl::StrCat(Quoted(params->id), " in ", Quoted(params->group)) : "-",
                     ": ", outcome.kind.empty() ? "ok" : outcome.value)));
    Respond(outcome, response);
  }

  HttpOutcome Handle(const httplib::Request& request,
                     const std::optional<ClientParams>& params) const {
    if (request.get_header_value("fleet-lock-protocol") != "true") {
      return {400, "missing_header", "send the header `fleet-lock-protocol: true`"};
    }
    if (!params) {
      return {400, "invalid_body", R"(send {"client_params":{"id":"ID","group":"GROUP"}})"};
    }
    absl::Status valid = ValidateHolderId(params->id);
    valid.Update(ValidateGroupName(params->group));
    if (!valid.ok()) return {400, "invalid_client_params", std::string(valid.message())};
    if (PathOf(request) == kUnlockPath) {
      return OutcomeOf(lock_.Unlock(params->group, params->id).status(), "failed_unlock");
    }
    const std::string& peer = request.remote_addr;
    const auto member = options_.members.find(params->id);
    const Claim claim = {params->id, member == options_.members.end() ? "" : member->second,
                         IsLoopbackHost(peer) ? OwnAddresses() : Strings{CanonicalAddress(peer)}};
    const absl::StatusOr<std::optional<Refusal>> refusal = lock_.TryLock(params->group, claim);
    if (!refusal.ok() || !*refusal) return OutcomeOf(refusal.status(), "failed_lock");
    return {409, KindOf((*refusal)->reason), (*refusal)->message};
  }

  const RebootLock& lock_;
  const FleetLockOptions options_;
  std::unique_ptr<http::Server> http_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<FleetLockServer>> FleetLockServer::Start(const RebootLock& lock,
                                                                        FleetLockOptions options) {
  auto server = std::make_unique<HttpLockServer>(lock, std::move(options));
  STELE_TRY(server->Listen());
  return server;
}

}  // namespace stele::fleet::reboot
