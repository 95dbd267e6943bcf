#include "src/server/flags/options.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/escaping.h"
#include "fmt/format.h"
#include "google/protobuf/stubs/common.h"
#include "src/server/auth/jwt.h"
#include "src/server/flags/flag_table.h"
#include "src/server/flags/memory_budget.h"
#include "src/server/flags/pod_names.h"
#include "src/server/flags/tls_options.h"

namespace stele::server {
namespace {

constexpr std::uint64_t kSnapshotCount = 10'000;

// Begins with the flag, in whose place WithOrigin puts where the value came from.
absl::Status Invalid(const std::string& message) { return absl::FailedPreconditionError(message); }

absl::Status CheckUrls(const Options& options) {
  const std::pair<const char*, const std::vector<std::string>*> needed[] = {
      {"listen-client-urls", &options.listen_client_urls},
      {"advertise-client-urls", &options.advertise_client_urls},
      {"listen-peer-urls", &options.listen_peer_urls},
      {"initial-advertise-peer-urls", &options.initial_advertise_peer_urls}};
  for (const auto& [flag, urls] : needed) {
    if (urls->empty()) return Invalid(fmt::format("--{}: no URL given", flag));
  }
  // As etcd: what clients are told must fit where they can connect to.
  const bool advertises = options.Given("advertise-client-urls") || options.from_file;
  if (options.Given("listen-client-urls") && !advertises) {
    return Invalid("--advertise-client-urls: must be given when --listen-client-urls is");
  }
  return absl::OkStatus();
}

absl::Status CheckInitialCluster(Options* options) {
  auto members = ParseInitialCluster(options->initial_cluster);
  if (!members.ok()) return members.status();
  options->initial_members = *std::move(members);
  return absl::OkStatus();
}

// See ParseInitialCluster.
absl::Status CheckTexts(const Options& options) {
  const std::pair<const char*, std::string> texts[] = {
      {"name", options.name},
      {"zone", options.zone},
      {"advertise-client-urls", fmt::format("{}", fmt::join(options.advertise_client_urls, ","))},
      {"initial-advertise-peer-urls",
       fmt::format("{}", fmt::join(options.initial_advertise_peer_urls, ","))}};
  for (const auto& [flag, text] : texts) {
    if (!google::protobuf::internal::IsStructurallyValidUTF8(text)) {
      return Invalid(fmt::format("--{}: '{}' is not UTF-8", flag, absl::CHexEscape(text)));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckTimes(const Options& options) {
  if (options.heartbeat_interval_ms <= 0) {
    return Invalid(fmt::format("--heartbeat-interval: {} is not a positive number of milliseconds",
                               options.heartbeat_interval_ms));
  }
  if (options.election_timeout_ms < 5 * options.heartbeat_interval_ms) {
    return Invalid(fmt::format(
        "--election-timeout: {} ms is less than five times --heartbeat-interval ({} ms)",
        options.election_timeout_ms, options.heartbeat_interval_ms));
  }
  if (options.election_timeout_ms > 50'000) {
    return Invalid(fmt::format("--election-timeout: {} ms is more than 50000 ms",
                               options.election_timeout_ms));
  }
  return absl::OkStatus();
}

// One of a few words.
absl::Status CheckWord(const char* flag, const std::string& word,
                       const std::vector<std::string>& words) {
  if (std::find(words.begin(), words.end(), word) != words.end()) return absl::OkStatus();
  return Invalid(fmt::format("--{}: '{}' is none of {}", flag, word, fmt::join(words, ", ")));
}

absl::Status CheckClientLimits(const Options& options) {
  const std::pair<const char*, absl::Duration> durations[] = {
      {"stele-handshake-timeout", options.handshake_timeout},
      {"stele-header-timeout", options.header_timeout},
      {"stele-stall-timeout", options.stall_timeout}};
  for (const auto& [flag, duration] : durations) {
    if (duration != absl::ZeroDuration() && duration < absl::Milliseconds(100)) {
      return Invalid(
          fmt::format("--{}: {} is less than 100ms", flag, absl::FormatDuration(duration)));
    }
  }
  if (options.max_header_bytes != 0 &&
      (options.max_header_bytes < 4096 || options.max_header_bytes > (1U << 20U))) {
    return Invalid(fmt::format("--stele-max-header-bytes: {} is not between 4 KiB and 1 MiB",
                               options.max_header_bytes));
  }
  if (options.client_memory_bytes != 0 && options.client_memory_bytes < (1U << 20U)) {
    return Invalid(fmt::format("--stele-client-memory-bytes: {} is less than 1 MiB",
                               options.client_memory_bytes));
  }
  if (options.large_response_bytes != 0 && options.large_response_bytes < (1U << 20U)) {
    return Invalid(fmt::format("--stele-large-response-bytes: {} is less than 1 MiB",
                               options.large_response_bytes));
  }
  if (options.cache_bytes != 0 && options.cache_bytes < kCacheBytesMin) {
    return Invalid(fmt::format("--stele-cache-bytes: {} is less than 16 MiB", options.cache_bytes));
  }
  return absl::OkStatus();
}

absl::Status CheckAuth(const Options& options) {
  if (const auto token = ParseAuthToken(options.auth_token); !token.ok()) {
    return Invalid(fmt::format("--auth-token: {}", std::string(token.status().message())));
  }
  return absl::OkStatus();
}

absl::Status CheckLogging(Options* options) {
  if (options->debug && !options->Given("log-level")) options->log_level = "debug";
  absl::Status status = CheckWord("log-level", options->log_level,
                                  {"debug", "info", "warn", "error", "panic", "fatal"});
  return status.ok() ? CheckWord("log-format", options->log_format, {"json", "console"}) : status;
}

absl::Status CheckCompaction(Options* options) {
  absl::StatusOr<AutoCompactionPolicy> policy =
      ParseAutoCompaction(options->auto_compaction_mode, options->auto_compaction_retention);
  if (!policy.ok()) return policy.status();
  options->auto_compaction = *policy;
  return absl::OkStatus();
}

// Where etcd would have its data, there may be the volume that is meant for it, or that data
// itself, which must not be passed over.
std::string DefaultDataDir(const Options& options) {
  for (const std::string_view suffix :
       {options.data_dir_suffix, kUnderOwnName.data_dir_suffix, kUnderEtcdName.data_dir_suffix}) {
    std::string path = options.name + std::string(suffix);
    std::error_code ignored;
    if (std::filesystem::exists(path, ignored)) return path;
  }
  return options.name + std::string(options.data_dir_suffix);
}

// Who joins says its URLs among those of all members, as with etcd, and need not do so twice.
void TakePeerUrls(Options* options) {
  const std::vector<std::string> usual = {"http://localhost:2380"};
  const bool told = options->initial_advertise_peer_urls != usual;
  if (options->initial_cluster_state != "existing" || told) return;
  for (const InitialMember& member : options->initial_members) {
    if (member.name == options->name) options->initial_advertise_peer_urls = member.peer_urls;
  }
}

// A member that manages its certificates gets its files later.
absl::Status CheckTlsUnlessManaged(const Options& options) {
  std::error_code ignored;
  const bool is_managed = options.init || !options.join.empty() ||
                          std::filesystem::exists(options.data_dir + "/pki/state", ignored);
  if (!is_managed || !options.cert_file.empty() || !options.peer_cert_file.empty() ||
      options.auto_tls || options.peer_auto_tls) {
    return CheckTls(options);
  }
  Options managed = options;
  managed.auto_tls = true;
  managed.peer_auto_tls = true;
  return CheckTls(managed);
}

absl::Status Check(Options* options) {
  if (options->name.empty()) return Invalid("--name: is empty");
  if (options->data_dir.empty()) options->data_dir = DefaultDataDir(*options);
  if (!options->discovery_srv.empty()) {
    // Sample files spell out the default, which etcd takes for no value.
    if (options->initial_cluster == "default=http://localhost:2380") options->initial_cluster = "";
    if (!options->initial_cluster.empty()) {
      return Invalid(
          "--discovery-srv: cannot be given together with --initial-cluster; remove one");
    }
  }
  options->initial_cluster_given = !options->initial_cluster.empty();
  if (!options->initial_cluster_given) {
    for (const std::string& url : options->initial_advertise_peer_urls) {
      if (!options->initial_cluster.empty()) options->initial_cluster += ",";
      options->initial_cluster += fmt::format("{}={}", options->name, url);
    }
  }
  if (options->snapshot_count == 0) options->snapshot_count = kSnapshotCount;  // as etcd
  absl::Status status = CheckTexts(*options);
  if (status.ok()) status = CheckLogging(options);
  if (status.ok()) status = CheckUrls(*options);
  if (status.ok()) status = CheckTimes(*options);
  if (status.ok()) status = CheckClientLimits(*options);
  if (status.ok()) status = CheckAuth(*options);
  for (const FlagGroup& group : FlagGroups()) {
    if (status.ok() && group.check != nullptr) status = group.check(*options);
  }
  if (status.ok()) status = CheckCompaction(options);
  if (status.ok()) status = CheckTlsUnlessManaged(*options);
  if (status.ok()) status = CheckInitialCluster(options);
  if (status.ok()) TakePeerUrls(options);
  return status.ok() ? ListPods(options) : status;
}

}  // namespace

std::string Options::Origin(std::string_view flag) const {
  const auto found = origins.find(flag);
  return found == origins.end() ? "--" + std::string(flag) : found->second;
}

std::string WithOrigin(const Options& options, const std::string& message) {
  const std::size_t colon = message.find(": ");
  if (!message.starts_with("--") || colon == std::string::npos) return message;
  return options.Origin(message.substr(2, colon - 2)) + message.substr(colon);
}

absl::Status ValidateOptions(Options* options) {
  absl::Status status = Check(options);
  if (status.ok()) return status;
  return absl::FailedPreconditionError(WithOrigin(*options, std::string(status.message())));
}

}  // namespace stele::server
