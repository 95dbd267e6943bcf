// Orders and renews the certificates that are due. Every agent that has lego and the secret key
// takes part, and a transaction gives each attempt to one of them.
#pragma once

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "src/fleet/tls/order_attempt.h"
#include "src/fleet/tls/renewal.h"

namespace stele::fleet::tls {

class Orderer {
 public:
  explicit Orderer(OrderSite site);

  // Any thread.
  void Update(std::shared_ptr<const TlsRecords> records, std::shared_ptr<const NetworkJobs> jobs);
  // Needs a thread, and never returns.
  void Run();

 private:
  void Step(const std::shared_ptr<const TlsRecords>& records, const NetworkJobs& jobs);
  void CollectAttempts();

  const OrderSite site_;
  std::mutex mutex_;  // guards the next two
  std::shared_ptr<const TlsRecords> records_;
  std::shared_ptr<const NetworkJobs> jobs_;

  Schedule schedule_;
  std::map<std::string, std::future<bool>> attempts_;  // by domain
  absl::Duration resting_until_;                       // by uptime
  std::future<void> inquiry_;                          // for early renewals
  absl::Duration inquire_at_ = absl::ZeroDuration();
};

}  // namespace stele::fleet::tls
