#include "src/fleet/daemon/metrics_page.h"

#include "absl/time/clock.h"
#include "src/client/boot_time.h"
#include "src/fleet/health/assessment.h"
#include "src/fleet/model/keys.h"

namespace stele::fleet {

absl::StatusOr<std::string> MetricsPage::Text(client::Client& client) {
  // The page needs no credentials, so its readers must not be able to load the store.
  constexpr absl::Duration kLifetime = absl::Seconds(2);
  const std::lock_guard lock(mutex_);
  if (client::BootTime() < expires_at_) return text_;
  if (const absl::StatusOr<Changes> snapshot = ReadSnapshot(client, kRoot); snapshot.ok()) {
    text_ = MetricsText(Assess(*snapshot, absl::Now()));
  } else {
    text_ = snapshot.status();
  }
  expires_at_ = client::BootTime() + kLifetime;
  return text_;
}

}  // namespace stele::fleet
