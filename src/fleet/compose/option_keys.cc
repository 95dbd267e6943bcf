#include "src/fleet/compose/option_keys.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

absl::StatusOr<int64_t> ParseInteger(const std::string& text) {
  int64_t number = 0;
  if (absl::SimpleAtoi(text, &number)) return number;
  return absl::InvalidArgumentError(Quoted(text) + " must be a whole number");
}

absl::StatusOr<int64_t> ParseSwap(const std::string& text) {
  return text == "-1" ? -1 : ParseMemory(text);
}

Ulimit ReadUlimit(const Setting& entry) {
  if (!entry.is_map()) {
    const int64_t both = entry.Parse(ParseInteger).value_or(0);
    return {entry.node().key, both, both};
  }
  Section keys(entry);
  if (!keys["soft"].present() || !keys["hard"].present()) entry.Error("needs `soft` and `hard`");
  return {entry.node().key, keys["soft"].Parse(ParseInteger).value_or(0),
          keys["hard"].Parse(ParseInteger).value_or(0)};
}

Strings ReadExtraHosts(const Setting& setting) {
  Strings hosts;
  const auto add = [&hosts](absl::string_view name, absl::string_view address) {
    hosts.push_back(
        absl::StrCat(name, ":", absl::StripSuffix(absl::StripPrefix(address, "["), "]")));
  };
  if (setting.is_map()) {
    for (const Setting& entry : setting.Entries()) {
      for (const Setting& address : entry.Items()) {
        add(entry.node().key, address.Text().value_or(""));
      }
    }
    return hosts;
  }
  for (const Setting& item : setting.Items()) {
    const std::string text = item.Text().value_or("");
    const size_t end = text.find_first_of("=:");
    if (end == std::string::npos) item.Error("must be NAME=ADDRESS");
    if (end != std::string::npos) add(text.substr(0, end), text.substr(end + 1));
  }
  return hosts;
}

std::string ReadDevice(const Setting& item) {
  Strings parts = absl::StrSplit(item.node().text, ':');
  parts.resize(3);
  if (item.is_map()) {
    Section keys(item);
    keys["source"].Read(parts[0]);
    keys["target"].Read(parts[1]);
    keys["permissions"].Read(parts[2]);
  }
  if (!parts[0].starts_with('/')) item.Error("must be the path of a device, such as /dev/net/tun");
  if (parts[2].empty() && !parts[1].starts_with('/')) std::swap(parts[1], parts[2]);
  return absl::StrCat(parts[0], ":", parts[1].empty() ? parts[0] : parts[1], ":",
                      parts[2].empty() ? "rwm" : parts[2]);
}

void ReadNamespaces(Section& service, EngineOptions& options) {
  const StringMap kinds = {{"pid", "pid"},
                           {"ipc", "ipc"},
                           {"uts", "uts"},
                           {"cgroup", "cgroup"},
                           {"userns_mode", "userns"}};
  for (const auto& [key, kind] : kinds) {
    const std::string mode = service[key].Text().value_or("");
    if (mode.starts_with("service:") || mode.starts_with("container:")) {
      service[key].Error("not supported; instances of different services share no namespace");
    } else if (!mode.empty()) {
      options.namespaces[kind] = mode;
    }
  }
}

void ReadSecurity(const Setting& setting, EngineOptions& options) {
  for (const Setting& item : setting.Items()) {
    std::string option = item.Text().value_or("");
    // Docker takes either separator, and podman only this one.
    const size_t separator = option.find_first_of(":=");
    if (separator != std::string::npos) option[separator] = '=';
    if (option == "no-new-privileges=false") continue;
    if (option == "no-new-privileges=true") option.resize(separator);
    if (option.starts_with("seccomp=") && option != "seccomp=unconfined") {
      item.Error(
          "a seccomp profile is not sent with the job; set it in the engine's configuration");
    }
    options.security.push_back(option);
  }
}

}  // namespace

void ReadGpus(const Setting& setting, EngineOptions& options) {
  for (const Setting& item : setting.Items()) {
    if (!item.is_map()) {
      if (item.IndexIn({"all"})) options.gpus = -1;
      continue;
    }
    Section keys(item);
    keys["driver"].Text();
    keys["capabilities"].Items();
    keys.Refuse({"device_ids", "options"}, "give a `count`");
    const Setting count = keys["count"];
    options.gpus = count.node().text == "all" ? -1 : count.Parse(ParseInteger).value_or(-1);
  }
}

void ReadEngineOptions(Section& service, EngineOptions& options) {
  service["hostname"].Read(options.hostname);
  service["domainname"].Read(options.domainname);
  for (const Setting& entry : service["ulimits"].Entries()) {
    options.ulimits.push_back(ReadUlimit(entry));
  }
  options.shm_bytes = service["shm_size"].Parse(ParseMemory).value_or(0);
  ReadSecurity(service["security_opt"], options);
  for (const auto& [name, value] : service["sysctls"].Pairs()) {
    options.sysctls[name] = value.value_or("");
  }
  service["dns"].Read(options.dns);
  service["dns_search"].Read(options.dns_search);
  service["dns_opt"].Read(options.dns_options);
  options.extra_hosts = ReadExtraHosts(service["extra_hosts"]);
  service["group_add"].Read(options.groups);
  for (const Setting& item : service["devices"].Items()) {
    options.devices.push_back(ReadDevice(item));
  }
  const Setting logging = service["logging"];
  logging.At("driver").Read(options.log_driver);
  for (const auto& [name, value] : logging.At("options").Pairs()) {
    options.log_options[name] = value.value_or("");
  }
  service["platform"].Read(options.platform);
  service["runtime"].Read(options.runtime);
  ReadNamespaces(service, options);
  service["cpu_shares"].Read(options.cpu_shares);
  service["cpuset"].Read(options.cpuset);
  options.swap_bytes = service["memswap_limit"].Parse(ParseSwap).value_or(0);
  options.oom_score = service["oom_score_adj"].Parse(ParseInteger).value_or(0);
  ReadGpus(service["gpus"], options);
  service["tty"].Read(options.tty);
  service["stdin_open"].Read(options.stdin_open);
}

}  // namespace stele::fleet::compose
