#include "src/fleet/network/proxy.h"

#include <csignal>
#include <utility>

#include "absl/strings/numbers.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/fleet/network/proxy_config.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

constexpr char kRunningConfig[] = "haproxy.cfg";
constexpr char kNextConfig[] = "next.cfg";
constexpr char kPidFile[] = "haproxy.pid";

}  // namespace

Proxy::Proxy(std::filesystem::path directory)
    : directory_(std::move(directory)), running_config_(ContentOf(directory_ / kRunningConfig)) {}

pid_t Proxy::Pid() const {
  pid_t pid = 0;
  if (!absl::SimpleAtoi(ContentOf(directory_ / kPidFile), &pid)) return 0;
  // After a reboot, another process may have the number.
  const std::string command = ContentOf(absl::StrCat("/proc/", pid, "/cmdline"));
  return command.find(directory_ / kPidFile) == std::string::npos ? 0 : pid;
}

std::set<HostPort> Proxy::Ports() const {
  return HasEnded() ? std::set<HostPort>() : ProxyPorts(running_config_);
}

absl::Status Proxy::Apply(const Plan& plan) {
  std::string config = ProxyConfig(plan);
  if (config == running_config_ && !HasEnded()) return absl::OkStatus();
  const pid_t former = Pid();
  std::error_code ignored;
  if (config.empty()) {
    if (former != 0) kill(former, SIGUSR1);
    std::filesystem::remove_all(directory_, ignored);
  } else {
    Strings command = {"haproxy", "-D",        "-C", directory_,
                       "-f",      kNextConfig, "-p", directory_ / kPidFile};
    if (former != 0) {
      command.insert(command.end(), {"-x", kProxySocket, "-sf", absl::StrCat(former)});
    }
    STELE_TRY(WriteAtomically(directory_ / kNextConfig, config));
    STELE_TRY(WriteAtomically(directory_ / kCertificateList, CertificateList(plan)));
    STELE_TRY(RunTool("haproxy", command).status());
    std::filesystem::rename(directory_ / kNextConfig, directory_ / kRunningConfig, ignored);
  }
  running_config_ = std::move(config);
  return absl::OkStatus();
}

}  // namespace stele::fleet::network
