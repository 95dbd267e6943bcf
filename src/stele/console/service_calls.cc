#include "src/stele/console/service_calls.h"

#include <string>

#include "src/base/status_macros.h"
#include "src/command/discovery/service_record.h"
#include "src/stele/service/commands.h"

namespace stele::console {
namespace {

absl::StatusOr<std::string> DomainIn(Fields& fields) {
  const std::string domain = fields.Text("domain");
  if (!fields.status().ok()) return fields.status();
  if (domain.empty()) return std::string(kDefaultDomain);
  STELE_TRY(ValidateDnsName(domain));
  return NameOfPath(PathOfName(domain));
}

}  // namespace

Answer ReadServices(const client::Caller& caller, Fields& fields) {
  STELE_TRY_ASSIGN(const std::string domain, DomainIn(fields));
  return service::ServicesJson(caller, domain);
}

Answer ReadServiceTimeline(const client::Caller& caller, Fields& fields) {
  const std::string name = fields.Text("service");
  STELE_TRY_ASSIGN(const std::string domain, DomainIn(fields));
  if (name != DnsLabel(name)) {
    return absl::InvalidArgumentError(Quoted(name) + " is not the name of a service");
  }
  return service::TimelineJson(caller, domain, name);
}

}  // namespace stele::console
