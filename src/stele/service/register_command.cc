// service register.
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/host_name.h"
#include "src/base/status_macros.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/registration_claim.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/public_reason.h"
#include "src/stele/supervisor/supervisor.h"

namespace stele::service {
namespace {

absl::StatusOr<client::ServiceInstance> InstanceAt(const std::string& domain,
                                                   const std::string& service,
                                                   const std::string& address) {
  if (const absl::Status valid = ValidateJobName(service); !valid.ok()) {
    return BadUsage(valid.message());
  }
  client::ServiceInstance instance = {.service = service, .host = ""};
  if (!SplitHostAndPort(address, &instance.host, &instance.port)) {
    return BadUsage(Quoted(address) + " must be HOST:PORT, such as 10.0.0.1:80 or [fd00::1]:80");
  }
  instance.name = InstanceNameOf(address);
  const auto record = DecodeServiceRecord(domain, {service, instance.name},
                                          ServiceValue(instance.host, instance.port));
  if (!record.ok()) return BadUsage(record.status().message());
  instance.host = (*record)->host;
  if (instance.host == "0.0.0.0" || instance.host == "::") {
    return BadUsage(Quoted(address) + " cannot be connected to; give an address of the host");
  }
  return instance;
}

// The registration stores the message.
absl::Status Confirm(const Strings& checks, absl::Duration timeout) {
  absl::Status status = supervisor::RunChecks(checks, {}, timeout);
  return status.ok() ? status : absl::UnknownError(supervisor::PublicReasonOf(status));
}

class RegisterCommand {
 public:
  void Register(cli::FlagSet& flags) {
    domain_.Register(flags);
    flags.Add("ttl", &ttl_, "How long the record outlives a crash of this process");
    flags.AddRepeated(
        "check", &options_.program_checks,
        "A URL (http, https, tcp) or command; the record exists only while it passes");
    flags.Add("tag", &tags_, "Tags by which lists, templates and DNS can select the instance");
    flags.AddRepeated("meta", &meta_, "NAME=VALUE, for templates and Prometheus; may be repeated");
    flags.Add("weight", &weight_,
              "The instance's share of requests, for SRV records and templates");
    flags.Add("allow-name", &allows_name_,
              "Take a host name as HOST, although clients that ask only Stele's DNS miss it");
    options_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const Strings& arguments) const {
    STELE_TRY(domain_.Validate());
    const std::optional<int64_t> ttl = cli::ParseWholeSeconds(ttl_);
    if (!ttl) return BadUsage("--ttl must be a duration of whole seconds, such as 10s");
    STELE_TRY_ASSIGN(const client::ServiceInstance instance, ParseInstance(arguments));
    supervisor::Options options = options_;
    options.command.assign(arguments.begin() + 2, arguments.end());
    STELE_TRY(options.Validate());
    supervisor::Wakeups::BlockStopSignals();
    if (!options.command.empty()) supervisor::Wakeups::BlockSignals();
    STELE_TRY_ASSIGN(const auto client, session.client());
    const std::string prefix = ServiceKey(domain_.value(), instance.service, "");
    const auto failure = [&](const absl::Status& status) {
      return cli::CallFailure(
          session, cli::WithMissingGrants(
                       status, {client, {absl::Seconds(1)}},
                       {cli::KeyGrant::ReadWrite(prefix), cli::KeyGrant::Read(kHostDrainsPrefix)}));
    };
    // An instance that cannot see its host's drain would take requests on a drained host.
    std::vector<cli::KeyGrant> needed = {
        {cli::KeyGrant::Access::kRead,
         client::KeyRange::One(kHostDrainsPrefix + absl::AsciiStrToLower(OwnHostName()))}};
    // With a check, the first write comes only after the command has started.
    const bool has_check = !options.program_checks.empty();
    if (has_check) {
      needed.push_back(
          {cli::KeyGrant::Access::kWrite, client::KeyRange::One(prefix + instance.name)});
    }
    if (!cli::MissingGrants({client, {absl::Seconds(1)}}, needed).empty()) {
      return failure(cli::DeniedError());
    }
    const supervisor::Wakeups wakeups;
    std::optional<supervisor::Supervisor> running;
    RegistrationClaim claim(
        wakeups,
        [&running] {
          return RegistrationClaim::Program{running->condition(), running->is_ending()};
        },
        has_check ? "its check passes" : "it is registered, and has no check");
    client::RegistrationOptions registration = {domain_.value(), *ttl};
    if (has_check) {
      registration.health = client::ServiceHealth::kStarting;
      registration.confirm =
          std::bind_front(Confirm, options.program_checks, options.timing.timeout);
    }
    const absl::Status opened = claim.Open(*client, instance, registration);
    if (!opened.ok()) return BadUsage(opened.message());
    const supervisor::Outcome outcome = running.emplace(options, wakeups, &claim).Run();
    claim.Close(FailureOf(outcome));
    if (outcome.cause == supervisor::Cause::kCancelled && !options.command.empty()) {
      return cli::Failure(cli::kExitInterrupted, "");
    }
    return outcome.cause == supervisor::Cause::kNotAcquired ? failure(outcome.status)
                                                            : outcome.status;
  }

 private:
  static std::string FailureOf(const supervisor::Outcome& outcome) {
    if (outcome.cause != supervisor::Cause::kEnded || outcome.is_interrupted) return "";
    return Printable(absl::StrCat("its program has ended: ", outcome.status.ok()
                                                                 ? "exit status 0"
                                                                 : outcome.status.message()));
  }

  absl::StatusOr<client::ServiceInstance> ParseInstance(const Strings& arguments) const {
    if (arguments.size() < 2) {
      return BadUsage("service register takes NAME HOST:PORT, and optionally -- COMMAND...");
    }
    absl::StatusOr<client::ServiceInstance> instance =
        InstanceAt(domain_.value(), arguments[0], arguments[1]);
    if (!instance.ok()) return instance;
    if (!allows_name_ && !IsIpAddress(instance->host)) {
      return BadUsage(
          Quoted(instance->host) +
          " is a host name, which HAProxy cannot look up in `stele service serve`; give "
          "an IP address, or add --allow-name if all clients resolve names themselves");
    }
    const absl::StatusOr<Strings> tags = ParseTags(tags_);
    if (!tags.ok()) {
      return BadUsage(absl::StrCat(tags.status().message(), "; --meta takes any text"));
    }
    instance->tags = *tags;
    instance->weight = weight_;
    for (const std::string& item : meta_) {
      const std::size_t sign = item.find('=');
      if (sign == std::string::npos) return BadUsage("--meta must be NAME=VALUE");
      if (!instance->meta.emplace(item.substr(0, sign), item.substr(sign + 1)).second) {
        return BadUsage("--meta gives " + Quoted(item.substr(0, sign)) + " twice; remove one");
      }
    }
    return instance;
  }

  DomainFlag domain_;
  std::string ttl_ = "10s";
  bool allows_name_ = false;
  Strings tags_;
  Strings meta_;
  int64_t weight_ = kDefaultServiceWeight;
  supervisor::Options options_ = {.policy = {.role = supervisor::Role::kRegister}};
};

cli::Runner PrepareRegister(cli::FlagSet& flags) {
  auto command = std::make_shared<RegisterCommand>();
  command->Register(flags);
  return std::bind_front(&RegisterCommand::Run, command);
}

}  // namespace

std::vector<cli::Command> RegisterCommands() {
  return {
      {"service register", "<name> <host:port> [-- command...]",
       "Registers an address while a command runs",
       "  stele service register db 10.0.0.7:5432 -- postgres -D /srv/db\n"
       "  stele service register db 10.0.0.7:5432      until Ctrl-C\n"
       "  stele service register web 10.0.0.7:80 --tag canary --meta version=1.4 --weight 10\n"
       "\n"
       "The command keeps running while the store is away. On SIGTERM the record is removed\n"
       "before the command gets the signal. The command's exit code is passed on.\n",
       supervisor::WithholdingCredentials(PrepareRegister, Strings{"NAME", "HOST:PORT"})},
  };
}

}  // namespace stele::service
