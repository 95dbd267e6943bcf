#include "src/server/node/declared_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "src/base/dns_srv.h"
#include "src/base/pki/address.h"
#include "src/base/pki/setting_names.h"
#include "src/base/text/text_file.h"
#include "src/server/auth/password.h"
#include "src/server/backup/backup_settings.h"
#include "src/server/enrolment/initial_auth.h"
#include "src/server/flags/pod_names.h"
#include "src/server/monitoring/metrics_text.h"
#include "src/server/runtime/pause.h"
#include "src/storage/archive/location.h"
#include "src/storage/follow/follow_rules.h"

namespace stele::server {
namespace {

// By then the kubelet has updated a mounted Secret that was changed together with the password.
constexpr absl::Duration kSecretDelay = absl::Minutes(3);
// The pods that stay may be restarting at the same time. The chart's grace period is longer.
constexpr absl::Duration kLeavePatience = absl::Minutes(3);

// Empty unless this cluster checks a password of root's, and may change it.
std::string RootHashOf(const storage::ReadView& view) {
  const authpb::User* const root = view.auth().FindUser(storage::kRootName);
  const stelepb::FollowPlan& plan = view.follow().plan();
  const bool is_own = storage::ServesAlone(plan) && !plan.keeps_source();
  return is_own && view.auth().enabled() && root != nullptr ? root->password() : "";
}

std::optional<std::string> BackupDifference(const storage::ReadView& view, const std::string& url,
                                            const std::string& key_name) {
  if (url.empty()) return std::nullopt;
  stelepb::BackupConfig declared;
  declared.set_url(url);
  if (!archive::Normalize(&declared).ok()) return "the chart's backup.url is invalid";
  const std::optional<stelepb::BackupConfig> config = BackupSettings::Of(view).config;
  if (!config) {
    return "the chart has a backup.url, but the backup is off. If the volumes were lost, this is a "
           "new store, and the data is in the archive: restore it. Otherwise see the log of the "
           "chart's backup job";
  }
  const bool has_key = key_name.empty() || config->key_file().ends_with("/" + key_name);
  if (config->url() == declared.url() && has_key) return std::nullopt;
  return "the backup does not use the chart's URL or key; see the log of the chart's backup job";
}

// This member comes last, because the other pods may be down and unable to leave by themselves.
std::vector<std::uint64_t> MembersBeyond(std::uint32_t size, const BlockingReplica& replica) {
  std::vector<std::uint64_t> ids;
  for (const stelepb::MemberRecord& member : replica.reader->Serializable()->Members()) {
    if (!member.peer_urls().empty() && pki::PodOrdinalOf(member.peer_urls(0)).value_or(0) >= size) {
      ids.push_back(member.id());
    }
  }
  std::partition(ids.begin(), ids.end(),
                 [&](std::uint64_t id) { return id != replica.facts->member_id(); });
  return ids;
}

std::string Declared(const Options& options, const char* name) {
  if (options.declared_dir.empty()) return "";
  const std::string text = text::ReadTextFile(options.declared_dir + "/" + name).value_or("");
  return std::string(absl::StripAsciiWhitespace(text));
}

// The chart's size if this pod is now beyond it, and otherwise 0.
//
// Kubernetes stops all surplus pods at once, does not tell them why, and updates their mounted
// files too late. So the size is the port of an SRV record. A pod that was beyond the size at its
// start was added with `kubectl scale`, and stays a member.
std::uint32_t SizeWithoutThisPod(const Options& options) {
  const std::string record = Declared(options, "size-record");
  if (record.empty()) return 0;
  const std::uint32_t ordinal = OwnOrdinal(options).value_or(0);
  if (ordinal == 0 || ordinal >= options.replicas) return 0;
  const auto targets = LookUpSrvQuickly(record);
  const std::uint32_t size = targets.ok() && targets->size() == 1 ? targets->front().port : 0;
  return ordinal < size ? 0 : size;
}

}  // namespace

bool WaitWhileScaledDown(const Options& options, Host& host, const std::function<bool()>& give_up) {
  if (SizeWithoutThisPod(options) == 0) return true;
  spdlog::info("this pod is beyond the chart's size, and returns only if replicaCount grows");
  while (PauseUnless(give_up, host, absl::Seconds(1))) {
    if (SizeWithoutThisPod(options) == 0) return true;
  }
  return false;
}

DeclaredState::DeclaredState(const Options* options, ClusterMember* member, Lifecycle* lifecycle)
    : options_(*options), replica_(member->blocking_replica()), lifecycle_(*lifecycle) {
  Feature feature;
  feature.report = [this](MetricValues* values) {
    const std::lock_guard lock(mutex_);
    values->drift = differences_;
  };
  feature.stop = [this] { task_.reset(); };
  member->Attach(std::move(feature));
}

void DeclaredState::Watch() {
  if (options_.declared_dir.empty()) return;
  RunOnce().IgnoreError();  // the task repeats it, and reports the error
  task_ = std::make_unique<RepeatingTask>(
      replica_.host, "cannot give root the password of its Secret", absl::Seconds(1),
      [this] { return RunOnce(); }, "declared");
}

absl::Status DeclaredState::RunOnce() {
  absl::Status status = FollowPassword();
  std::vector<std::string> found;
  if (replica_.host->Now() >= report_password_at_) {
    found.emplace_back(
        "root's password is not that of the chart's Secret. Run `stele user passwd root`, or name "
        "another Secret in auth.rbac.existingSecret");
  }
  if (auto backup =
          BackupDifference(*replica_.reader->Serializable(), Declared(options_, "backup-url"),
                           Declared(options_, "backup-key"))) {
    found.push_back(*std::move(backup));
  }
  const std::lock_guard lock(mutex_);
  for (const std::string& difference : found) {
    if (std::ranges::count(differences_, difference) == 0) spdlog::warn("{}", difference);
  }
  differences_ = std::move(found);
  return status;
}

bool DeclaredState::Matches(const std::string& password, const std::string& hash) const {
  return PasswordMatches(password, hash, static_cast<int>(options_.bcrypt_cost));
}

absl::Status DeclaredState::FollowPassword() {
  if (options_.initial_root_password_file.empty()) return absl::OkStatus();
  const auto password = ReadPasswordFile(options_.initial_root_password_file);
  if (!password.ok()) return password.status();
  const bool is_new = *password != password_;
  if (absl::Status status = is_new ? ApplyIfChanged(*password) : absl::OkStatus(); !status.ok()) {
    return status;
  }
  password_ = *password;
  const std::string hash = RootHashOf(*replica_.reader->Serializable());
  if (std::exchange(root_hash_, hash) == hash && !is_new) return absl::OkStatus();
  const absl::Duration due = replica_.host->Now() + (is_new ? absl::ZeroDuration() : kSecretDelay);
  report_password_at_ = hash.empty() || Matches(password_, hash) ? absl::InfiniteDuration() : due;
  return absl::OkStatus();
}

// Only a change of this pod's file is a decision. A file that merely differs may be older than
// root's password: the pod awaits its update, or an operator has replaced a leaked password.
absl::Status DeclaredState::ApplyIfChanged(const std::string& password) const {
  const absl::StatusOr<Reader::View> view = replica_.Read();
  if (!view.ok()) return view.status();
  const std::string& url = options_.initial_advertise_peer_urls.front();
  const std::string name = pki::kDeclaredPasswordsPrefix + url.substr(url.rfind('/') + 1);
  const std::optional<stelepb::Setting> last = FindSetting(**view, name);
  if (last && Matches(password, last->value())) return absl::OkStatus();
  const auto hash = HashPassword(password, static_cast<int>(options_.bcrypt_cost));
  if (!hash.ok()) return hash.status();
  if (const std::string root = RootHashOf(**view);
      last && !root.empty() && !Matches(password, root)) {
    stelepb::Command command;
    command.mutable_auth()->mutable_password_change()->set_user(std::string(storage::kRootName));
    command.mutable_auth()->mutable_password_change()->set_password_hash(*hash);
    if (absl::Status status = replica_.Propose(command); !status.ok()) return status;
    spdlog::info("root has the new password of its Secret");
  }
  return replica_.Put(name, *hash);
}

void DeclaredState::LeaveIfScaledDown() const {
  if (task_ == nullptr) return;
  const std::uint32_t size = SizeWithoutThisPod(options_);
  if (size == 0) return;
  spdlog::info("the chart's size is now {}: removing the members beyond it", size);
  const absl::Duration until = replica_.host->Now() + kLeavePatience;
  absl::Status status;
  while (!lifecycle_.removed() && replica_.host->Now() < until) {
    for (const std::uint64_t id : MembersBeyond(size, replica_)) {
      if (lifecycle_.removed()) return;
      stelepb::Command change;
      change.mutable_member_remove()->set_member_id(id);
      status = replica_.ChangeMembers(std::move(change));
    }
    replica_.host->Sleep(absl::Milliseconds(250));
  }
  if (lifecycle_.removed()) return;
  spdlog::error("this pod stays a member: {}; go back to the former replicaCount",
                std::string(status.message()));
}

}  // namespace stele::server
