#include "src/fleet/tls/renewal.h"

#include <algorithm>

namespace stele::fleet::tls {
namespace {

constexpr absl::Duration kLongestPause = absl::Hours(6);

absl::Duration LifetimeOf(const TlsRecords& records, const std::string& domain) {
  const auto found = records.certificates.find(domain);
  return found == records.certificates.end() ? absl::InfiniteDuration()
                                             : found->second.not_after - found->second.not_before;
}

// Let's Encrypt allows five failed validations of a name in an hour. A short-lived certificate must
// get several attempts before it ends.
absl::Duration PauseAfter(int64_t attempts, absl::Duration lifetime) {
  const absl::Duration usual = attempts > 24  ? kLongestPause
                               : attempts > 3 ? absl::Hours(1)
                                              : absl::Minutes(1 << (2 * (attempts - 1)));
  return attempts > 10 ? usual : std::min(usual, std::max(lifetime / 20, absl::Seconds(5)));
}

int64_t AttemptsOf(const TlsRecords& records, const std::string& domain) {
  const auto order = records.orders.find(domain);
  return order == records.orders.end() ? 0
                                       : std::clamp<int64_t>(order->second.attempts, 0, 1 << 30);
}

}  // namespace

absl::Time RenewalTime(const Certificate& certificate) {
  const absl::Duration lifetime = certificate.not_after - certificate.not_before;
  return std::min(certificate.renew_at,
                  certificate.not_after - lifetime / (lifetime < absl::Hours(10 * 24) ? 2 : 3));
}

bool NeedsOrder(const TlsRecords& records, const std::string& domain, absl::Time now) {
  if (!records.settings || records.settings->acme.empty() || domain.starts_with("*.")) return false;
  const Certificate* certificate = records.CertificateFor(domain);
  if (certificate == nullptr) return true;
  return !certificate->acme.empty() &&
         (certificate->acme != records.settings->acme ||
          certificate->key.key_id != records.settings->key_id || now >= RenewalTime(*certificate));
}

absl::Duration AttemptTime(const TlsRecords& records, const std::string& domain) {
  return std::clamp(LifetimeOf(records, domain) / 5, absl::Seconds(20), absl::Minutes(3));
}

Order Claimed(const TlsRecords& records, const std::string& domain, const std::string& host,
              absl::Time now) {
  Order order = records.orders.contains(domain) ? records.orders.at(domain) : Order();
  order.host = host;
  order.attempts = AttemptsOf(records, domain) + 1;
  order.is_running = true;
  order.pause = std::max(AttemptTime(records, domain),
                         PauseAfter(order.attempts, LifetimeOf(records, domain)));
  order.retry_at = now + order.pause;
  return order;
}

Order Failed(const TlsRecords& records, const std::string& domain, Order claim,
             const std::string& problem, absl::Time now) {
  claim.is_running = false;
  claim.problem = problem;
  claim.pause = PauseAfter(claim.attempts, LifetimeOf(records, domain));
  claim.retry_at = now + claim.pause;
  return claim;
}

Schedule::Work Schedule::Next(const TlsRecords& records, const NetworkJobs& jobs, absl::Time now,
                              absl::Duration uptime) {
  std::erase_if(pauses_, [&](const auto& each) { return !records.orders.contains(each.first); });
  for (const auto& [domain, order] : records.orders) {
    if (pauses_[domain].revision == order.mod_revision) continue;
    absl::Duration pause = std::min(order.pause, kLongestPause);
    // Only the clocks can tell the age of what was written before this agent started.
    if (!has_begun_) pause = std::min(pause, order.retry_at - now);
    // The fault may be this host's, so the others go first.
    if (order.host == host_) pause += absl::Seconds(3);
    pauses_[domain] = {order.mod_revision, uptime + pause};
  }
  has_begun_ = true;
  const auto is_paused = [&](const std::string& domain) {
    return pauses_.contains(domain) && uptime < pauses_[domain].ends;
  };
  std::set<std::string> wanted;
  for (const auto& [name, job] : jobs) {
    for (const Domain& domain : job.domains) {
      if (WantsCertificate(domain)) wanted.insert(domain.name);
    }
  }
  Work work;
  for (const std::string& domain : wanted) {
    if (NeedsOrder(records, domain, now) && !is_paused(domain)) work.domains.push_back(domain);
  }
  std::ranges::stable_sort(work.domains, {},
                           [&](const std::string& domain) { return AttemptsOf(records, domain); });
  for (const auto& [domain, order] : records.orders) {
    // Whether a renewal is due depends on the clock, on which the hosts may disagree.
    const bool may_need =
        wanted.contains(domain) && NeedsOrder(records, domain, absl::InfiniteFuture());
    if (!may_need && !is_paused(domain)) work.removals.push_back(kOrdersPrefix + domain);
  }
  for (const auto& [domain, certificate] : records.certificates) {
    if (!certificate.acme.empty() && !wanted.contains(domain) && now > certificate.not_after) {
      work.removals.push_back(kCertificatesPrefix + domain);
    }
  }
  return work;
}

}  // namespace stele::fleet::tls
