// stele-agent: runs the fleet's containers on one host. This file connects its parts.
#include <curl/curl.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <thread>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/version.h"
#include "src/client/boot_time.h"
#include "src/command/interrupt.h"
#include "src/command/session.h"
#include "src/command/system/log.h"
#include "src/fleet/agent/agent.h"
#include "src/fleet/agent/guarded_feed.h"
#include "src/fleet/daemon/agent_flags.h"
#include "src/fleet/daemon/enrolment.h"
#include "src/fleet/daemon/host_chores.h"
#include "src/fleet/daemon/host_identity.h"
#include "src/fleet/daemon/http_api.h"
#include "src/fleet/daemon/local_machine.h"
#include "src/fleet/daemon/name_service.h"
#include "src/fleet/daemon/own_certificate.h"
#include "src/fleet/daemon/threaded_engine.h"
#include "src/fleet/images/image_chores.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/network/keeper.h"
#include "src/fleet/network/removal.h"
#include "src/fleet/runtime/client_store.h"
#include "src/fleet/tls/orderer.h"
#include "src/fleet/transfer/chores.h"
#include "src/fleet/update/updater.h"

namespace stele::fleet {
namespace {

constexpr int kUsageError = 2;

constexpr char kUsage[] =
    "stele-agent - runs the containers of a Stele fleet on this host\n\n"
    "Usage:\n  stele-agent [flags]\n\n"
    "Containers keep running when the agent ends. Each flag can also be set in the environment,\n"
    "as STELE_ENDPOINTS and so on.\n\nFlags:\n";

absl::Status StartHttp(const AgentFlags& flags, AgentSettings& settings, HttpApi& api) {
  if (!settings.http) return absl::OkStatus();
  const ListenAddress& listen = *settings.http;
  // Prometheus and load balancers know only the plain URL.
  const bool serves_plain = flags.http_cert.empty();
  http::TlsPaths tls = {flags.http_cert, flags.http_key};
  if (serves_plain) {
    const std::string stem = settings.state_directory + "/tls/agent";
    const absl::StatusOr<std::string> id = PrepareOwnCertificate(stem);
    // Clients must then fail, and not fall back to plain HTTP.
    settings.agent.host.certificate_id = id.value_or("none");
    if (id.ok()) tls = {stem + ".crt", stem + ".key"};
    if (!id.ok()) LogWarning(absl::StrCat("cannot serve TLS: ", id.status().message()));
  }
  auto port = api.Listen(listen.address, listen.port, tls.certificate, tls.key, serves_plain);
  if (absl::IsUnavailable(port.status()) && listen.is_default) {
    LogWarning(absl::StrCat(port.status().message(), "; taking a free port"));
    port = api.Listen(listen.address, 0, tls.certificate, tls.key, serves_plain);
  }
  if (!port.ok()) return port.status();
  Host& host = settings.agent.host;
  host.url = absl::StrCat(flags.http_cert.empty() ? "http://" : "https://",
                          HostAndPort(Reachable(listen, host), *port));
  return absl::OkStatus();
}

// Returns null if this agent cannot have the container network.
std::unique_ptr<network::Keeper> StartNetwork(const AgentSettings& settings,
                                              const ContainerDefaults& defaults,
                                              client::Client& client, const Catalog& catalog,
                                              const DockerApi& engine, EventLoop& loop,
                                              Agent& agent) {
  const Host& host = settings.agent.host;
  const auto commit = [&client](const Transaction& each) {
    return CommitTransaction(client, each);
  };
  const auto report = [&loop, &agent](const std::string& subnet, const std::string& problem) {
    loop.Post([&agent, subnet, problem] { agent.SetNetwork(subnet, problem); });
  };
  const auto report_tests = [&loop, &agent](const NetworkReport& found) {
    loop.Post([&agent, found] { agent.SetNetworkReport(found); });
  };
  auto keeper = network::Keeper::Start(
      {settings.network, host.name, host.address, defaults.network.dns_server,
       NetworkDirectory(settings.state_directory), commit, report, LogInfo, LogWarning,
       settings.store_endpoints, absl::Seconds(settings.agent.ttl_seconds), report_tests,
       defaults.settings.secret_key_file},
      catalog, engine);
  if (keeper.ok()) {
    agent.SetNetwork((*keeper)->saved_subnet(), "");
    agent.SetNetworkReport({.tests = true});
    return *std::move(keeper);
  }
  LogInfo(absl::StrCat("this host has no container network: ", keeper.status().message()));
  agent.SetNetwork("", std::string(keeper.status().message()));
  return nullptr;
}

std::jthread RemoveNetworkIfOff(const AgentSettings& settings, const DockerApi& engine) {
  if (!settings.network.is_off) return {};
  return std::jthread(network::RemoveNetwork, NetworkDirectory(settings.state_directory),
                      std::cref(engine), LogInfo);
}

// After a reboot, the rules must be there before the containers start again.
void WaitForRules(const network::Keeper& keeper) {
  const client::TimeLimit limit(absl::Seconds(2));
  while (!keeper.has_begun() && !limit.IsOver()) absl::SleepFor(absl::Milliseconds(5));
}

// Returns only if the agent cannot start.
absl::Status Serve(const AgentFlags& flags, AgentSettings settings, client::Client& client,
                   const cli::GlobalFlags& global, const reboot::ConnectMember& connect) {
  const Host& host = settings.agent.host;
  STELE_TRY_ASSIGN(auto machine, LocalMachine::Open(settings.state_directory, host.name));
  settings.state_directory = machine->fence_directory().parent_path();
  if (auto noted = RecordHostIdentity(settings.state_directory, host); !noted.ok()) return noted;
  ContainerDefaults defaults = {.host = host.name,
                                .network = {.host_address = host.address},
                                .cgroup_parent = flags.cgroup_parent,
                                .fence_directory = machine->fence_directory(),
                                .state_directory = settings.state_directory,
                                .settings = flags.containers};
  Catalog catalog(settings.agent.domain);
  network::Mirror mirror(NetworkDirectory(settings.state_directory), catalog, LogWarning);
  const auto dns = StartDns(settings, catalog, defaults.network);
  if (!dns.ok()) return dns.status();
  EventLoop loop;
  std::optional<Agent> agent;
  ImageHolder images(
      {host.name, &client, &global}, settings.state_directory, settings.engine_socket,
      [&loop, &agent](const Strings& ids) { loop.Post([&agent, ids] { agent->SetImages(ids); }); });
  defaults.provide_image = [&images](const std::string& id) {
    return images.Provide(id, "", /*loads=*/true,
                          [](const std::string&, int64_t, int64_t) { return absl::OkStatus(); });
  };
  const DockerEngine docker(settings.engine_socket, defaults);
  const TransferContext context = {.host = host.name,
                                   .state_directory = settings.state_directory,
                                   .backups = flags.backups,
                                   .connection = global,
                                   .client = client,
                                   .docker = docker,
                                   .loop = loop,
                                   .agent = agent,
                                   .info = LogInfo,
                                   .warn = LogWarning};
  HttpApi api(context, catalog, images);
  STELE_TRY(StartHttp(flags, settings, api));

  LogInfo(absl::StrCat("stele-agent ", ReleaseVersion(), " on ", host.name, " (", host.address,
                       "), with the engine at ", settings.engine_socket));

  Workers store_calls(16);
  ClientStore store(client, loop, store_calls, absl::Seconds(settings.agent.ttl_seconds) / 5,
                    LogWarning);
  const auto knows = [&agent](const Mark& mark) { return agent->Knows(mark); };
  GuardedFeed services(store, ServicePrefix(settings.agent.domain), host.name, knows,
                       [&](const Changes& news) { mirror.OnServices(news); });
  GuardedFeed network_records(store, kNetworkPrefix, host.name, knows,
                              [&](const Changes& news) { mirror.OnNetwork(news); });

  ThreadedEngine engine(docker, loop, host.address, [&agent] { agent->OnEngineEvent(); });
  agent.emplace(settings.agent, store, engine, *machine);
  const std::unique_ptr<network::Keeper> keeper =
      StartNetwork(settings, defaults, client, catalog, docker.api(), loop, *agent);
  const std::jthread removal = RemoveNetworkIfOff(settings, docker.api());
  tls::Orderer orderer({host.name, settings.state_directory, flags.containers.secret_key_file,
                        &client, LogInfo, LogWarning});
  const auto publish = [&keeper, &orderer](std::shared_ptr<const network::View> view) {
    if (view->is_live) orderer.Update({view, &view->tls}, {view, &view->jobs});
    if (keeper) keeper->Update(std::move(view));
  };
  mirror.Step(publish);
  if (keeper && catalog.loaded()) WaitForRules(*keeper);
  std::optional<update::Updater> updater;
  if (flags.updates.IsOn()) {
    updater.emplace(client, update::UpdaterOptions{flags.updates, host, settings.state_directory,
                                                   connect, LogInfo, LogWarning});
  }
  const cli::Interrupt interrupt([&loop](int /*signal*/) {
    loop.Stop();
    return true;
  });
  for (const auto chore : {KeepBackingUp, KeepVolumesTidy, KeepImagesCopied}) {
    std::thread(chore, std::cref(context)).detach();
  }
  std::thread([&] { KeepImagesTidy(context, images, flags.containers.keep_images); }).detach();
  std::thread([&] { KeepSurveyingHost(context, images.blobs()); }).detach();
  std::thread(KeepFilesSynced, std::vector{mirror.file(), machine->assignments_file()}).detach();
  if (keeper) std::thread([&orderer] { orderer.Run(); }).detach();
  loop.Run([&] {
    services.Step();
    network_records.Step();
    const Uptime mirror_due = mirror.Step(publish);
    const Uptime next = std::min(agent->Step(), mirror_due);
    if (keeper) keeper->set_registered(agent->IsHealthy());
    api.set_healthy(agent->IsHealthy());
    if (updater) updater->set_agent_healthy(agent->IsHealthy());
    return next;
  });
  // The lease is left to run, so that a restart moves nothing. Nothing is lost by not waiting for
  // a pull or a stop that is under way: the next agent takes it up.
  mirror.Save();
  LogInfo("exiting; the containers keep running");
  _exit(0);
}

int Complain(const absl::Status& status, int exit_code) {
  std::fprintf(stderr, "stele-agent: %s\n", Printable(std::string(status.message())).c_str());
  return exit_code;
}

int Main(const Strings& words) {
  if (!words.empty() && words.front() == kStandbyArgument) return RunStandby(words);
  AgentFlags own;
  cli::GlobalFlags global;
  cli::FlagSet flags;
  own.Register(flags);
  global.RegisterConnection(flags);
  // As for steled, a later flag overrides that of a unit or a script.
  for (const cli::Flag& flag : flags.flags()) flags.LetLastValueWin(flag.name);
  const cli::FlagSet from_environment = flags;
  bool help = false;
  bool version = false;
  flags.Add("version", &version, "Print the version");
  flags.Add("help", &help, "Show this text");
  flags.Shorthand('h');
  const absl::StatusOr<Strings> arguments = flags.Parse(words);
  if (!arguments.ok() || !arguments->empty()) {
    const std::string problem = arguments.ok() ? "unexpected argument " + Quoted(arguments->front())
                                               : std::string(arguments.status().message());
    return Complain(absl::InvalidArgumentError(problem + "; see stele-agent --help"), kUsageError);
  }
  if (help || version) {
    cli::Session::Write(help ? kUsage + cli::FlagLines(flags)
                             : absl::StrCat("stele-agent version: ", ReleaseVersion(), "\n"));
    return EXIT_SUCCESS;
  }
  absl::Status status = cli::GlobalFlags::ReadEnvironment(from_environment, flags);
  if (status.ok()) status = global.Check();
  if (!status.ok()) return Complain(status, kUsageError);
  absl::StatusOr<AgentSettings> settings = own.Resolve();
  if (!settings.ok()) return Complain(settings.status(), kUsageError);
  if (status = global.PrepareForServers(); !status.ok()) return Complain(status, EXIT_FAILURE);
  cli::Interrupt::Block();
  if (!own.join.empty()) status = JoinFleet(own, *settings, global);
  if (!status.ok()) {
    return Complain(status, absl::IsInvalidArgument(status) ? kUsageError : EXIT_FAILURE);
  }
  cli::Session session(global);
  const absl::StatusOr<client::Client*> client =
      session.client(RememberMembers(own, *settings, global));
  if (!client.ok()) return Complain(client.status(), kUsageError);
  settings->agent.host.release = ReleaseVersion();
  settings->store_endpoints = [&session, &global] {
    Strings endpoints = session.LearnedEndpoints();
    endpoints.insert(endpoints.end(), global.endpoints.begin(), global.endpoints.end());
    return endpoints;
  };
  const auto connect = [&session](const std::string& url) { return session.ClientOf(url); };
  return Complain(Serve(own, *std::move(settings), **client, global, connect), EXIT_FAILURE);
}

}  // namespace
}  // namespace stele::fleet

int main(int argc, char** argv) {
  setenv("GRPC_VERBOSITY", "NONE", 0);
  std::signal(SIGPIPE, SIG_IGN);
  curl_global_init(CURL_GLOBAL_DEFAULT);
  return stele::fleet::Main({argv + 1, argv + argc});
}
