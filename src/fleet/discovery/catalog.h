// The service records of one domain, in memory. Records change only by Apply, so the catalog keeps
// its contents for as long as the store is away. Thread-safe.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "src/fleet/discovery/service_record.h"
#include "src/fleet/model/job.h"
#include "src/fleet/store/store.h"

namespace stele::fleet {

class Catalog {
 public:
  explicit Catalog(std::string domain);

  // In lower case, without a final dot.
  const std::string& domain() const { return domain_; }

  // Takes changes under ServicePrefix(domain). Returns a printable message for each malformed
  // record, which then counts as absent.
  Words Apply(const Changes& changes);

  // Whether a snapshot has arrived.
  bool loaded() const;

  // The records at and below `path`, in the order of their paths.
  std::vector<ServiceRecord> Find(const Words& path) const;

 private:
  const std::string domain_;
  mutable std::mutex mutex_;
  bool loaded_ = false;
  // By path and key, because different keys can have the same path.
  std::map<std::pair<Words, std::string>, ServiceRecord> records_;
};

// The records that have a port, as the JSON of Prometheus's http_sd. An empty `service` means all.
std::string PrometheusTargets(const Catalog& catalog, const std::string& service);

}  // namespace stele::fleet
