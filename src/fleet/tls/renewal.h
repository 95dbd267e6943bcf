// When certificates are ordered, and by whom. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "src/fleet/store/tls_records.h"

namespace stele::fleet::tls {

using NetworkJobs = std::map<std::string, NetworkJob>;

absl::Time RenewalTime(const Certificate& certificate);
// For a domain that WantsCertificate. Pauses between attempts do not count.
bool NeedsOrder(const TlsRecords& records, const std::string& domain, absl::Time now);

// The order as it is written before an attempt. It keeps the other hosts away for as long as the
// attempt may take, and counts even if its host dies.
Order Claimed(const TlsRecords& records, const std::string& domain, const std::string& host,
              absl::Time now);
absl::Duration AttemptTime(const TlsRecords& records, const std::string& domain);
Order Failed(const TlsRecords& records, const std::string& domain, Order claim,
             const std::string& problem, absl::Time now);

// One agent's decisions. It measures the pauses of orders with its own uptime, so that a wrong
// clock on any host cannot use up the CA's limits.
class Schedule {
 public:
  explicit Schedule(std::string host) : host_(std::move(host)) {}

  struct Work {
    Strings domains;   // to order now, those with the fewest attempts first
    Strings removals;  // the keys of expired certificates and of orders that are not needed
  };
  Work Next(const TlsRecords& records, const NetworkJobs& jobs, absl::Time now,
            absl::Duration uptime);

 private:
  struct Pause {
    int64_t revision = -1;
    absl::Duration ends;  // by uptime
  };

  const std::string host_;
  bool has_begun_ = false;
  std::map<std::string, Pause> pauses_;  // by domain
};

}  // namespace stele::fleet::tls
