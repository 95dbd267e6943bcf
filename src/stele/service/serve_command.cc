// service serve.
#include <httplib.h>

#include <atomic>
#include <memory>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "src/base/http/server.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/resumption.h"
#include "src/command/discovery/catalog.h"
#include "src/command/dns/dns_server.h"
#include "src/command/records/client_calls.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/service_text.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::service {
namespace {

using supervisor::Log;

// Thread-safe.
class HttpPages {
 public:
  HttpPages(const Catalog& catalog, const client::Caller& caller)
      : catalog_(catalog), caller_(caller) {}

  void Serve(const httplib::Request& request, httplib::Response& response) {
    const auto answer = [&response](int code, const std::string& text,
                                    const char* type = "text/plain; charset=utf-8") {
      response.status = code;
      response.set_content(text, type);
    };
    if (request.method != "GET" && request.method != "HEAD") {
      return answer(405, "only GET is served\n");
    }
    if (request.path == "/metrics") return answer(200, Metrics(), "text/plain; version=0.0.4");
    if (request.path != "/v1/targets" && request.path != "/health") {
      return answer(404, "the paths are /health, /metrics and /v1/targets\n");
    }
    // Prometheus keeps its last list after an error, and would drop it for an empty one.
    if (!catalog_.loaded()) return answer(503, "the store has not answered yet\n");
    if (request.path == "/health") return answer(200, "ok\n");
    const std::string service = request.get_param_value("service");
    const std::string tag = request.get_param_value("tag");
    if (const absl::Status valid = ValidateDnsName(service); !service.empty() && !valid.ok()) {
      return answer(400, absl::StrCat("service ", valid.message(), "\n"));
    }
    if (const auto valid = ParseTags({tag}); !tag.empty() && !valid.ok()) {
      return answer(400, absl::StrCat(valid.status().message().substr(2), "\n"));
    }
    answer(200, PrometheusTargets(catalog_, service, tag), "application/json");
  }

 private:
  // Anybody may ask, so one reading of the store serves for a while.
  std::string Metrics() {
    const std::lock_guard lock(mutex_);
    const absl::Duration began = client::BootTime();
    if (began < fresh_until_) return metrics_;
    const absl::StatusOr<ServiceSurvey> survey = SurveyServices(caller_, {catalog_.domain()});
    metrics_ = absl::StrCat(
        "# HELP stele_service_store_up 0 if the store cannot be read, so that answers may be out "
        "of date.\n"
        "# TYPE stele_service_store_up gauge\n"
        "stele_service_store_up ",
        survey.ok() && !survey->is_partial, "\n",
        survey.ok() ? StateMetrics(survey->instances, survey->problems.size()) : "");
    const absl::Duration now = client::BootTime();
    fresh_until_ = now + std::clamp(4 * (now - began), absl::Seconds(1), absl::Seconds(10));
    return metrics_;
  }

  const Catalog& catalog_;
  const client::Caller caller_;
  std::mutex mutex_;  // guards the next members
  std::string metrics_;
  absl::Duration fresh_until_;
};

class ServeCommand {
 public:
  void Register(cli::FlagSet& flags) {
    domain_.Register(flags);
    flags.Add("dns-listen", &dns_listen_, "IP:PORT for DNS, over UDP and TCP; `off` for none");
    flags.Add("dns-trust", &trusted_,
              "Networks, as IP/BITS, whose DNS clients count as local although this host is not "
              "attached to them");
    flags.Add("http-listen", &http_listen_,
              "HOST:PORT for Prometheus's targets and the metrics; `off` for none");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    STELE_TRY(domain_.Validate());
    if (dns_listen_ == kOff && http_listen_ == kOff) {
      return BadUsage("--dns-listen and --http-listen are both off, so there is nothing to serve");
    }
    Catalog catalog(domain_.value());
    // A member that does not answer must not make a scrape time out.
    HttpPages pages(catalog, {caller.client, {absl::Seconds(3)}});
    STELE_TRY_ASSIGN(const auto dns, StartDns(catalog));
    STELE_TRY_ASSIGN(const auto http, StartHttp(pages));
    const std::string prefix = ServicePrefix(catalog.domain());
    STELE_TRY(CheckAccess(caller, prefix));
    if (dns) Log(absl::StrCat("serving DNS for ", catalog.domain(), " on ", dns->address()));
    if (http) Log("serving Prometheus on http://" + http->address().ToString());
    const supervisor::Wakeups wakeups;
    bool is_failing = false;
    const auto on_changes = [&](const Changes& changes) {
      if (std::exchange(is_failing, false)) Log("following the store again");
      for (const std::string& problem : catalog.Apply(changes)) Log(problem);
    };
    const auto on_error = [&](const absl::Status& status) {
      if (supervisor::EndIfLockedOut(caller, status, wakeups)) return;
      if (std::exchange(is_failing, true)) return;
      Log(absl::StrCat(catalog.loaded() ? "answering with the last known instances: "
                                        : "waiting for the store: ",
                       status.message()));
    };
    const auto subscription = FollowPrefix(*caller.client, prefix, on_changes, on_error);
    wakeups.WaitForStop(absl::InfiniteDuration());
    return wakeups.failure();
  }

 private:
  static constexpr char kOff[] = "off";

  // With a part of the records, it would deny that the other services exist.
  absl::Status CheckAccess(const client::Caller& caller, const std::string& prefix) const {
    const client::Caller brief = {caller.client, {absl::Seconds(1)}};
    const cli::KeyGrant reports = cli::KeyGrant::Read(kHealthRoot + prefix);
    const auto request = client::GetOf(client::KeyRange::Prefix(prefix), {.count_only = true});
    absl::Status status = caller.client->Range(request, brief.options).status();
    if (client::IsOutage(status)) return absl::OkStatus();
    if (!status.ok()) {
      return cli::WithMissingGrants(status, brief, {cli::KeyGrant::Read(prefix), reports});
    }
    // Without the reports, the metrics would not show a service that is down.
    if (http_listen_ == kOff || cli::MissingGrants(brief, {reports}).empty()) return status;
    return cli::WithGrantAdvice(cli::DeniedError(), {reports});
  }

  static absl::Status ListenFailure(const char* flag, const absl::Status& status) {
    return cli::Failure(absl::IsInvalidArgument(status) ? cli::kExitBadArguments : cli::kExitError,
                        absl::StrCat(status.message(), "; choose another address with --", flag));
  }

  absl::StatusOr<std::unique_ptr<DnsServer>> StartDns(const Catalog& catalog) const {
    if (dns_listen_ == kOff && !trusted_.empty()) return BadUsage("--dns-trust needs --dns-listen");
    if (dns_listen_ == kOff) return nullptr;
    DnsOptions options = {
        .listen = dns_listen_, .resolv_conf = "/etc/resolv.conf", .forwards_other_names = false};
    for (const std::string& text : trusted_) {
      const std::optional<dns::Interface> network = dns::ParseNetwork(text);
      if (!network) return BadUsage("--dns-trust takes networks such as 10.0.0.0/8 or fd00::/8");
      options.trusted_networks.push_back(*network);
    }
    options.on_limited = [](const std::string& client) {
      Log(absl::StrCat("the network of ", client,
                       " asks for more than 10 kB a second over UDP, and is told to use TCP; if it "
                       "is yours, add it to --dns-trust"));
    };
    auto server = DnsServer::Start(catalog, options);
    if (!server.ok()) return ListenFailure("dns-listen", server.status());
    return server;
  }

  absl::StatusOr<std::unique_ptr<http::Server>> StartHttp(HttpPages& pages) const {
    if (http_listen_ == kOff) return nullptr;
    const auto on_head = [&pages](const httplib::Request& request, httplib::Response& response) {
      pages.Serve(request, response);
      return true;
    };
    auto server = http::Server::Start({.listen = http_listen_,
                                       .handlers = {on_head},
                                       .headers = {{"X-Content-Type-Options", "nosniff"}}});
    if (!server.ok()) return ListenFailure("http-listen", server.status());
    return server;
  }

  DomainFlag domain_;
  std::string dns_listen_ = "127.0.0.1:2353";
  Strings trusted_;
  std::string http_listen_ = "127.0.0.1:2354";
};

}  // namespace

std::vector<cli::Command> ServeCommands() {
  return {{"service serve", "", "Answers DNS queries and Prometheus for the registered services",
           "  stele service serve &\n"
           "  dig @127.0.0.1 -p 2353 web.fleet.internal            also SRV, and "
           "TAG.web.fleet.internal\n"
           "  curl 'http://127.0.0.1:2354/v1/targets?service=web'  for Prometheus's http_sd\n"
           "  curl http://127.0.0.1:2354/metrics                   the states of the instances\n"
           "\n"
           "While the store is down, it answers with the last instances that it knew.\n",
           supervisor::PrepareWithWakeups<ServeCommand>}};
}

}  // namespace stele::service
