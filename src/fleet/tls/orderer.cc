#include "src/fleet/tls/orderer.h"

#include <utility>

#include "absl/time/clock.h"
#include "src/client/boot_time.h"
#include "src/command/system/program.h"
#include "src/fleet/tls/renewal_info.h"

namespace stele::fleet::tls {
namespace {

// More than one, so that a domain whose challenge hangs holds up no other.
constexpr size_t kAttemptsAtOnce = 4;
constexpr absl::Duration kInquiryInterval = absl::Hours(6);

}  // namespace

Orderer::Orderer(OrderSite site) : site_(std::move(site)), schedule_(site_.host) {}

void Orderer::Update(std::shared_ptr<const TlsRecords> records,
                     std::shared_ptr<const NetworkJobs> jobs) {
  const std::lock_guard lock(mutex_);
  records_ = std::move(records);
  jobs_ = std::move(jobs);
}

void Orderer::Run() {
  std::error_code ignored;
  std::filesystem::remove_all(site_.state_directory / "acme", ignored);
  for (;; absl::SleepFor(absl::Seconds(1))) {
    std::unique_lock lock(mutex_);
    const auto [records, jobs] = std::pair(records_, jobs_);
    lock.unlock();
    CollectAttempts();
    if (records != nullptr) Step(records, *jobs);
  }
}

void Orderer::CollectAttempts() {
  for (auto each = attempts_.begin(); each != attempts_.end();) {
    const auto attempt = each++;
    if (attempt->second.wait_for(std::chrono::seconds(0)) != std::future_status::ready) continue;
    if (!attempt->second.get()) {
      site_.warn("this host's clock is far ahead of the CA's; it orders nothing for two days");
      resting_until_ = client::BootTime() + absl::Hours(48);
    }
    attempts_.erase(attempt);
  }
}

void Orderer::Step(const std::shared_ptr<const TlsRecords>& records, const NetworkJobs& jobs) {
  const Schedule::Work work = schedule_.Next(*records, jobs, absl::Now(), client::BootTime());
  if (client::BootTime() < resting_until_) return;
  for (const std::string& key : work.removals) {
    const Transaction removal = {{{key, Guard::Field::kModRevision, records->RevisionOf(key)}},
                                 {{key, std::nullopt}}};
    if (!CommitTransaction(*site_.client, removal).ok()) break;
  }
  if (records->settings && !records->certificates.empty() && client::BootTime() >= inquire_at_) {
    inquire_at_ = client::BootTime() + kInquiryInterval;
    if (IsInstalled("lego")) {
      inquiry_ =
          std::async(std::launch::async, [this, records] { AskForEarlyRenewals(site_, *records); });
    }
  }
  if (work.domains.empty() || site_.secret_key_file.empty() || !IsInstalled("lego")) return;
  const absl::StatusOr<SecretKey> secret = SecretKey::Read(site_.secret_key_file);
  if (!secret.ok() || secret->id() != records->settings->key_id) return;
  for (const std::string& domain : work.domains) {
    if (attempts_.size() == kAttemptsAtOnce || attempts_.contains(domain)) continue;
    attempts_[domain] = std::async(std::launch::async, [this, key = *secret, records, domain] {
      return AttemptOrder(site_, key, *records, domain);
    });
  }
}

}  // namespace stele::fleet::tls
