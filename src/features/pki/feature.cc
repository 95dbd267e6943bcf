#include "src/features/pki/feature.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/client_files.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/pki/flags.h"
#include "src/features/pki/join_port.h"
#include "src/features/pki/protection.h"
#include "src/features/pki/secure_start.h"
#include "src/server/auth/password.h"
#include "src/server/flags/password_file.h"

namespace stele::server {
namespace {

// Empty without the flag.
absl::StatusOr<std::string> HashOfRootPassword(const Options& options) {
  if (options.initial_root_password_file.empty()) return "";
  const auto password = ReadPasswordFile(options.initial_root_password_file);
  if (!password.ok()) return Prefix("--initial-root-password-file: ", password.status());
  return HashPassword(*password, static_cast<int>(options.bcrypt_cost));
}

class PkiFeature final : public Feature {
 public:
  FlagGroup Flags() const override { return JoinFlags(); }

  absl::Status Configure(Options* options, const Starting& process) override {
    no_routes_ = process.no_routes;
    const auto give_up = [&process] {
      return process.is_stop_asked("looking for the cluster", /*advances=*/false);
    };
    STELE_TRY_ASSIGN(Configuration configuration,
                     StartSecurely(*options, {process.check_addresses, give_up, no_routes_,
                                              process.host, process.files}));
    *options = std::move(configuration.options);
    pki_ = std::move(configuration.pki);
    options->is_founding = pki_ != nullptr && pki_->state().is_founding();
    STELE_TRY_ASSIGN(root_password_hash_, HashOfRootPassword(*options));
    return absl::OkStatus();
  }

  absl::Status OnOpened(const Opened& opened, const std::function<bool()>& /*give_up*/) override {
    close_former_transport_ = opened.close_former_transport;
    return absl::OkStatus();
  }

  absl::Status Attach(Member* member) override {
    member_ = member;
    protection_ = std::make_unique<Protection>(
        Protection::Dependencies{member->blocking_replica(), pki_.get(), root_password_hash_,
                                 member->origin(), close_former_transport_});
    if (pki_ == nullptr) return absl::OkStatus();
    member->shared().enrolment = [this] { return pki_->state(); };
    AddFetchKeysMethod(pki_.get(), member->peers().mutable_methods());
    join_port_ =
        std::make_unique<JoinPort>(pki_.get(), member->blocking_replica(), &member->network());
    return join_port_->Bind(member->common().options, no_routes_);
  }

  absl::Status Prepare() override {
    absl::Status checked = protection_->CheckNewAuthorities();
    is_refused_ = !checked.ok();
    if (is_refused_) return checked;
    STELE_TRY(protection_->Prepare());
    if (pki_ == nullptr) return absl::OkStatus();
    STELE_TRY(join_port_->Prepare(member_->replica().cluster_id()));
    STELE_TRY(protection_->FollowAdoption());
    spdlog::info("to use stele or etcdctl as root on this host, run: . {}",
                 pki::ShellWord(pki::ClientFiles{pki_->directory() + "/root"}.environment()));
    return absl::OkStatus();
  }
  bool IsFinal(const absl::Status& /*error*/) const override { return is_refused_; }

  absl::Status Serve() override {
    protection_->Watch();
    return join_port_ != nullptr ? join_port_->Serve() : absl::OkStatus();
  }

  void Report(stelepb::ReportResponse* report) const override {
    const Reader::View view = member_->replica().View();
    // An observer has the users of its source, and cannot add any.
    const bool may_add_users = pki_ != nullptr && !member_->shared().only_observes;
    report->set_is_open_by_accident(LacksProtection(*view, may_add_users));
    if (pki_ == nullptr) return;
    const pki::Registry registry = pki::Registry::Of(view->Settings("pki/"));
    report->set_renews_certificates(true);
    for (const std::string& name : pki::RemovedKeyHolders(registry)) {
      report->add_removed_key_holders(name);
    }
    report->set_rotates_authorities(registry.authorities.step() != stelepb::Authorities::STABLE);
    report->set_expiring_client_certificates(std::ranges::count_if(
        registry.clients,
        [](const auto& each) { return pki::IsExpiring(each.second, absl::Now()); }));
  }

  void AddMetrics(const stelepb::ReportResponse& report, bool /*hides_names*/,
                  Families* families) const override {
    families->Gauge("stele_protection_missing",
                    "1 if authentication is off by accident, or --adopt is unfinished.",
                    report.is_open_by_accident() ? 1 : 0);
    families->Gauge("stele_client_certificates_expiring",
                    "Certificates issued to clients that are expired or in their last tenth.",
                    static_cast<double>(report.expiring_client_certificates()));
  }

  void Stop() override {
    protection_.reset();
    join_port_.reset();
  }

  std::optional<std::string> OnRemovedForGood() override {
    if (pki_ == nullptr) return std::nullopt;
    join_port_.reset();
    const absl::Status erased = pki_->Erase();
    if (erased.ok()) return std::string(ErasedError().message());
    spdlog::error("cannot erase the keys; delete them yourself: {}", std::string(erased.message()));
    return std::nullopt;
  }
  bool IsRemoval(const absl::Status& error) const override { return error == ErasedError(); }

 private:
  HttpRoutes* no_routes_ = nullptr;
  std::function<void()> close_former_transport_;
  std::string root_password_hash_;
  Member* member_ = nullptr;
  bool is_refused_ = false;              // by the last Prepare
  std::unique_ptr<MemberPki> pki_;       // null unless the member manages its certificates
  std::unique_ptr<JoinPort> join_port_;  // null without `pki_`
  std::unique_ptr<Protection> protection_;
};

}  // namespace

std::unique_ptr<Feature> MakePkiFeature() { return std::make_unique<PkiFeature>(); }

}  // namespace stele::server
