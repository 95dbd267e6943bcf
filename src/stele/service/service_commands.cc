// service list, watch and register.
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/command/discovery/catalog.h"
#include "src/command/discovery/service.h"
#include "src/command/exit_status.h"
#include "src/command/grants.h"
#include "src/command/interrupt.h"
#include "src/command/listing.h"
#include "src/command/records/client_calls.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/service_access.h"
#include "src/stele/supervisor/leased_key.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/supervisor.h"

namespace stele::fleet {

using text::Json;
using text::JsonText;

namespace {

using supervisor::PrintNotice;

// Followed by the key of a record. An unhealthy instance has no record, but it has this key.
constexpr char kHealthRoot[] = "/stele/health";

struct InstanceHealth {
  std::string host;
  int64_t port = 0;
  std::string health;
  std::string reason;
};

template <typename Visitor>
void Fields(Visitor& field, InstanceHealth& instance) {
  field("host", instance.host);
  field("port", instance.port);
  field("health", instance.health);
  field("reason", instance.reason);
}

struct ServiceFlags {
  std::string domain = std::string(kDefaultDomain);
  std::string ttl = "10s";
  supervisor::Options options = {.policy = {.role = supervisor::Role::kRegister}};
};

absl::Status ServiceUsage(absl::string_view message) {
  return cli::Failure(cli::kExitBadArguments, std::string(message));
}

Json ServiceRecordsJson(const std::vector<ServiceRecord>& records) {
  Json list = Json::array();
  for (const ServiceRecord& record : records) {
    Json& item = list.emplace_back();
    item["service"] = record.service();
    item["instance"] = record.Instance();
    item["host"] = record.host;
    item["port"] = record.port;
    item["priority"] = record.priority;
    item["weight"] = record.weight;
    item["ttl"] = record.ttl;
  }
  return list;
}

// The path of `web`, `i1.web` or `web.DOMAIN`.
absl::StatusOr<Strings> ServicePathOf(const Catalog& catalog, const std::string& name) {
  if (const absl::Status valid = ValidateDnsName(name); !valid.ok()) {
    return ServiceUsage(valid.message());
  }
  const std::string plain = NameOfPath(PathOfName(name));
  return PathOfName(std::string(absl::StripSuffix(plain, "." + catalog.domain())));
}

void ApplyServiceChanges(Catalog& catalog, const Changes& changes) {
  for (const std::string& problem : catalog.Apply(changes)) PrintNotice("Warning: " + problem);
}

struct ServiceKeys {
  std::string prefix;
  Changes records;
};

// The whole domain if the user may read it, because keys of any spelling count for a name.
absl::StatusOr<ServiceKeys> ReadServices(cli::Session& session, const std::string& domain,
                                         const Strings& path) {
  const auto client = session.client();
  if (!client.ok()) return client.status();
  std::string prefix = ServicePrefix(domain);
  absl::StatusOr<Changes> records = ReadSnapshot(**client, prefix);
  if (absl::IsPermissionDenied(records.status()) && !path.empty()) {
    prefix = NarrowServicePrefix({*client}, domain, path[0]);
    records = ReadSnapshot(**client, prefix);
  }
  if (records.ok()) return ServiceKeys{prefix, *std::move(records)};
  return cli::CallFailure(session,
                          cli::WithGrantAdvice(records.status(), {cli::KeyGrant::Read(prefix)}));
}

absl::Status ListServices(const ServiceFlags& flags, cli::Session& session,
                          const Strings& arguments) {
  if (arguments.size() > 1) return ServiceUsage("service list takes at most one service name");
  Catalog catalog(flags.domain);
  const absl::StatusOr<Strings> path =
      arguments.empty() ? Strings() : ServicePathOf(catalog, arguments[0]);
  if (!path.ok()) return path.status();
  const absl::StatusOr<ServiceKeys> keys = ReadServices(session, flags.domain, *path);
  if (!keys.ok()) return keys.status();
  ApplyServiceChanges(catalog, keys->records);
  const std::vector<ServiceRecord> records = catalog.Find(*path);
  std::vector<Strings> rows = {{"SERVICE", "INSTANCE", "ADDRESS"}};
  for (const ServiceRecord& record : records) {
    rows.push_back(
        {record.service(), record.path.size() > 1 ? record.Instance() : "-", record.Address()});
  }
  return cli::PrintListing(session, rows, ServiceRecordsJson(records));
}

// A line with `sign` for each instance that is in `records` and not in `others`.
std::string ServiceDifference(const char* sign, const std::vector<ServiceRecord>& records,
                              const std::vector<ServiceRecord>& others) {
  const auto line = [sign](const ServiceRecord& record) {
    return absl::StrCat(sign, " ", record.Address(), " ", NameOfPath(record.path), "\n");
  };
  std::set<std::string> excluded;
  for (const ServiceRecord& record : others) excluded.insert(line(record));
  std::string lines;
  for (const ServiceRecord& record : records) {
    if (!excluded.contains(line(record))) lines += line(record);
  }
  return lines;
}

absl::Status WatchService(const ServiceFlags& flags, cli::Session& session,
                          const Strings& arguments) {
  if (arguments.size() != 1) return ServiceUsage("service watch takes one service name");
  for (const cli::Format format :
       {cli::Format::kFields, cli::Format::kProtobuf, cli::Format::kTable}) {
    if (absl::Status refused = session.Refuse(format); !refused.ok()) return refused;
  }
  Catalog catalog(flags.domain);
  const absl::StatusOr<Strings> path = ServicePathOf(catalog, arguments[0]);
  if (!path.ok()) return path.status();
  cli::Interrupt::Block();
  const supervisor::Wakeups wakeups;
  // Wrong endpoints or missing permissions end the command here, instead of being retried.
  const absl::StatusOr<ServiceKeys> keys = ReadServices(session, flags.domain, *path);
  if (!keys.ok()) return keys.status();
  std::optional<std::vector<ServiceRecord>> shown;
  bool failing = false;
  const auto on_changes = [&](const Changes& changes) {
    failing = false;
    ApplyServiceChanges(catalog, changes);
    const std::vector<ServiceRecord> records = catalog.Find(*path);
    if (shown == records) return;
    const std::vector<ServiceRecord> before =
        std::exchange(shown, records).value_or(std::vector<ServiceRecord>());
    cli::Session::Write(session.format() == cli::Format::kJson
                            ? JsonText(ServiceRecordsJson(records)) + "\n"
                            : ServiceDifference("-", before, records) +
                                  ServiceDifference("+", records, before));
  };
  const auto on_error = [&failing](const absl::Status& status) {
    if (std::exchange(failing, true)) return;
    PrintNotice(absl::StrCat("Warning: the list may be out of date, retrying: ", status.message()));
  };
  const auto subscription = FollowPrefix(**session.client(), keys->prefix, on_changes, on_error);
  wakeups.WaitForStop(absl::InfiniteDuration());
  return absl::OkStatus();
}

// The record for `HOST:PORT`. Its ID follows from the address, so that a restarted process replaces
// its old record.
absl::StatusOr<ServiceRecord> ServiceRecordAt(const std::string& domain, const std::string& service,
                                              const std::string& address) {
  if (const absl::Status valid = ValidateJobName(service); !valid.ok()) {
    return ServiceUsage(valid.message());
  }
  std::string host;
  int64_t port = 0;
  if (!SplitHostAndPort(address, &host, &port)) {
    return ServiceUsage(Quoted(address) +
                        " must be HOST:PORT, such as 10.0.0.1:80 or [fd00::1]:80");
  }
  std::string id = DnsLabel(address);
  if (id.size() < address.size()) {
    id = absl::StrCat(id.substr(0, 40), "-", absl::Hex(std::hash<std::string>()(address)));
  }
  if (id.starts_with('-')) id.insert(0, "ip");
  const auto record = DecodeServiceRecord(domain, {service, id}, ServiceValue(host, port));
  if (!record.ok()) return ServiceUsage(record.status().message());
  if ((*record)->host == "0.0.0.0" || (*record)->host == "::") {
    return ServiceUsage(Quoted(address) + " cannot be connected to; give an address of the host");
  }
  return **record;
}

absl::StatusOr<int64_t> RegistrationTtlSeconds(const std::string& text) {
  // Plain seconds are accepted too, as by `stele lock --ttl`.
  absl::StatusOr<absl::Duration> ttl = ParseTimeSpan(text);
  if (!ttl.ok()) ttl = ParseTimeSpan(text + "s");
  if (ttl.ok() && *ttl >= absl::Seconds(1)) return absl::ToInt64Seconds(*ttl);
  return ServiceUsage("--ttl must be a duration of at least 1s, such as 10s");
}

absl::Status RegisterService(const ServiceFlags& flags, cli::Session& session,
                             const Strings& arguments) {
  if (arguments.size() < 2) {
    return ServiceUsage("service register takes NAME HOST:PORT, and optionally -- COMMAND...");
  }
  const auto record = ServiceRecordAt(flags.domain, arguments[0], arguments[1]);
  if (!record.ok()) return record.status();
  const absl::StatusOr<int64_t> ttl = RegistrationTtlSeconds(flags.ttl);
  if (!ttl.ok()) return ttl.status();
  supervisor::Options options = flags.options;
  options.command.assign(arguments.begin() + 2, arguments.end());
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  supervisor::Wakeups::BlockStopSignals();
  if (!options.command.empty()) supervisor::Wakeups::BlockSignals();
  const auto client = session.client();
  if (!client.ok()) return client.status();
  const supervisor::Wakeups wakeups;
  const std::string key = ServiceKey(flags.domain, record->service(), record->Instance());
  const std::string prefix = ServiceKey(flags.domain, record->service(), "");
  const auto failure = [&](const absl::Status& status) {
    return cli::CallFailure(session,
                            cli::WithGrantAdvice(status, {cli::KeyGrant::ReadWrite(prefix)}));
  };
  // With a check, the first write comes only after the command has started.
  if (const cli::KeyGrant write = {cli::KeyGrant::Access::kWrite, client::KeyRange::One(key)};
      !options.program_check.empty() &&
      !cli::MissingGrants({*client, {absl::Seconds(1)}}, {write}).empty()) {
    return failure(cli::DeniedError());
  }
  supervisor::LeasedKey registration(**client, key, absl::Seconds(*ttl), wakeups);
  registration.SetValue(ServiceValue(record->host, record->port));
  supervisor::LeasedKey health(**client, kHealthRoot + key, absl::Seconds(*ttl), wakeups);
  supervisor::Supervisor running(options, wakeups, &registration);
  bool has_warned = false;
  const auto publish_health = [&] {
    const supervisor::Condition condition = running.condition();
    health.SetValue(JsonText(text::ToJson(InstanceHealth{
        record->host, record->port, text::ToJson(condition.health), condition.reason})));
    health.Want(!options.program_check.empty());
    if (health.failure().ok() || std::exchange(has_warned, true)) return;
    cli::Warn("the console shows this instance's health only after `" +
              cli::GrantCommand(cli::KeyGrant::ReadWrite(kHealthRoot + prefix)) + "`");
  };
  const supervisor::Outcome outcome = running.Run({.on_wakeup = publish_health});
  if (outcome.cause == supervisor::Cause::kCancelled && !options.command.empty()) {
    return cli::Failure(cli::kExitInterrupted, "interrupted before the command ran");
  }
  return outcome.cause == supervisor::Cause::kNotAcquired ? failure(outcome.status)
                                                          : outcome.status;
}

std::function<cli::Runner(cli::FlagSet&)> PrepareService(absl::Status (*run)(const ServiceFlags&,
                                                                             cli::Session&,
                                                                             const Strings&)) {
  return [run](cli::FlagSet& set) -> cli::Runner {
    auto flags = std::make_shared<ServiceFlags>();
    set.Add("domain", &flags->domain, "DNS domain of the services");
    if (run == RegisterService) {
      set.Add("ttl", &flags->ttl, "How long the record outlives a crash of this process");
      set.Add("check", &flags->options.program_check,
              "A URL (http, https, tcp) or command; the record exists only while it passes");
      flags->options.Register(set);
      flags->options.RegisterInput(set);
    }
    return [run, flags](cli::Session& session, const Strings& arguments) {
      const absl::Status valid = ValidateDnsName(flags->domain);
      if (!valid.ok()) return ServiceUsage(absl::StrCat("--domain ", valid.message()));
      return run(*flags, session, arguments);
    };
  };
}

}  // namespace

absl::StatusOr<Json> ServicesJson(client::Client& client, const std::string& domain) {
  const absl::StatusOr<Changes> snapshot = ReadSnapshot(client, ServicePrefix(domain));
  if (!snapshot.ok()) return snapshot.status();
  Catalog catalog(domain);
  catalog.Apply(*snapshot);
  std::multimap<Strings, Json> instances;
  for (const ServiceRecord& record : catalog.Find(Strings())) {
    instances.emplace(record.path, ServiceRecordsJson({record})[0]);
  }
  const std::string prefix = kHealthRoot + ServicePrefix(domain);
  // A user who may not read these still sees the records.
  const Changes reports = ReadSnapshot(client, prefix).value_or(Changes());
  for (const Entry& entry : reports.entries) {
    const Strings path = PathOfKey(entry.key.substr(prefix.size()));
    const Json value = Json::parse(entry.value.value_or(""), nullptr, /*allow_exceptions=*/false);
    InstanceHealth report;
    if (path.empty() || !text::FromJson(value, report).empty()) continue;
    auto found = instances.find(path);
    if (found == instances.end()) {
      found = instances.emplace(
          path, ServiceRecordsJson({ServiceRecord{path, report.host, report.port}})[0]);
    }
    found->second["health"] = report.health;
    found->second["reason"] = Printable(report.reason);
  }
  Json list = Json::array();
  for (auto& [path, instance] : instances) list.push_back(std::move(instance));
  return list;
}

std::vector<cli::Command> ServiceCommands() {
  return {
      {"service list", "[name]", "Lists the registered instances of services",
       "  stele service list\n"
       "  stele service list web -w json\n",
       PrepareService(ListServices)},
      {"service watch", "<name>", "Prints the instances of a service as they come and go",
       "  stele service watch web            a line with + or - for each instance\n"
       "  stele service watch web -w json    the whole list, on one line, after each change\n",
       PrepareService(WatchService)},
      {"service register", "<name> <host:port> [-- command...]",
       "Registers an address while a command runs",
       "  stele service register db 10.0.0.7:5432 -- postgres -D /srv/db\n"
       "  stele service register db 10.0.0.7:5432      until Ctrl-C\n"
       "\n"
       "The command keeps running while the store is away. On SIGTERM the record is removed\n"
       "before the command gets the signal. The command's exit code is passed on.\n",
       PrepareService(RegisterService)},
  };
}

}  // namespace stele::fleet
