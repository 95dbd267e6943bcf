#include "src/features/pods/declared_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/features/backup/archive/location.h"
#include "src/features/backup/backup_settings.h"
#include "src/server/auth/password.h"
#include "src/server/flags/flag_value.h"
#include "src/server/flags/password_file.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// By then the kubelet has updated a mounted Secret that was changed together with the password.
constexpr absl::Duration kSecretDelay = absl::Minutes(3);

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

}  // namespace

std::string Declared(const Options& options, const char* name) {
  const std::string directory = FlagText(options, "declared-dir");
  if (directory.empty()) return "";
  const std::string text = text::ReadTextFile(directory + "/" + name).value_or("");
  return std::string(absl::StripAsciiWhitespace(text));
}

std::vector<std::string> DeclaredState::differences() const {
  const std::lock_guard lock(mutex_);
  return differences_;
}

void DeclaredState::Watch() {
  if (FlagText(options_, "declared-dir").empty()) return;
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
    if (!std::ranges::contains(differences_, difference)) spdlog::warn("{}", difference);
  }
  differences_ = std::move(found);
  return status;
}

bool DeclaredState::Matches(const std::string& password, const std::string& hash) const {
  return PasswordMatches(password, hash, static_cast<int>(options_.bcrypt_cost));
}

absl::Status DeclaredState::FollowPassword() {
  if (options_.initial_root_password_file.empty()) return absl::OkStatus();
  STELE_TRY_ASSIGN(const auto password, ReadPasswordFile(options_.initial_root_password_file));
  const bool is_new = password != password_;
  if (is_new) STELE_TRY(ApplyIfChanged(password));
  password_ = password;
  const std::string hash = RootHashOf(*replica_.reader->Serializable());
  if (std::exchange(root_hash_, hash) == hash && !is_new) return absl::OkStatus();
  const absl::Duration due = replica_.host->Now() + (is_new ? absl::ZeroDuration() : kSecretDelay);
  report_password_at_ = hash.empty() || Matches(password_, hash) ? absl::InfiniteDuration() : due;
  return absl::OkStatus();
}

// Only a change of this pod's file is a decision. A file that merely differs may be older than
// root's password: the pod awaits its update, or an operator has replaced a leaked password.
absl::Status DeclaredState::ApplyIfChanged(const std::string& password) const {
  STELE_TRY_ASSIGN(const Reader::View view, replica_.Read());
  const std::string& url = options_.initial_advertise_peer_urls.front();
  const std::string name = pki::kDeclaredPasswordsPrefix + url.substr(url.rfind('/') + 1);
  const std::optional<stelepb::Setting> last = FindSetting(*view, name);
  if (last && Matches(password, last->value())) return absl::OkStatus();
  STELE_TRY_ASSIGN(const auto hash, HashPassword(password, static_cast<int>(options_.bcrypt_cost)));
  if (const std::string root = RootHashOf(*view);
      last && !root.empty() && !Matches(password, root)) {
    stelepb::Command command;
    command.mutable_auth()->mutable_password_change()->set_user(std::string(storage::kRootName));
    command.mutable_auth()->mutable_password_change()->set_password_hash(hash);
    STELE_TRY(replica_.Propose(command));
    spdlog::info("root has the new password of its Secret");
  }
  return replica_.Put(name, hash);
}

}  // namespace stele::server
