#include "src/base/dns_srv.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>

#include <array>
#include <set>

#include "absl/cleanup/cleanup.h"
#include "fmt/format.h"

namespace stele::server {
namespace {

absl::StatusOr<std::vector<SrvTarget>> SrvTargetsOf(const unsigned char* response, int size) {
  const absl::Status malformed = absl::UnavailableError("the DNS response is malformed");
  ns_msg message;
  if (ns_initparse(response, size, &message) != 0) return malformed;
  std::vector<SrvTarget> targets;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record;
    if (ns_parserr(&message, ns_s_an, i, &record) != 0) return malformed;
    if (ns_rr_type(record) != ns_t_srv) continue;
    // The data is priority, weight and port, of two bytes each, and then the host.
    constexpr int kPortOffset = 4;
    constexpr int kHostOffset = 6;
    const unsigned char* data = ns_rr_rdata(record);
    std::array<char, NS_MAXDNAME> host = {};
    if (ns_rr_rdlen(record) <= kHostOffset ||
        dn_expand(ns_msg_base(message), ns_msg_end(message), data + kHostOffset, host.data(),
                  static_cast<int>(host.size())) < 0) {
      return malformed;
    }
    if (host[0] == '\0') continue;  // the target "." means that there is no such service
    targets.push_back({host.data(), static_cast<std::uint16_t>(ns_get16(data + kPortOffset))});
  }
  return targets;
}

std::string SrvNameOf(const SrvService& service, bool tls) {
  return fmt::format("_{}{}{}{}._tcp.{}", service.service, tls ? "-ssl" : "",
                     service.suffix.empty() ? "" : "-", service.suffix, service.domain);
}

absl::StatusOr<std::vector<SrvTarget>> AskResolver(const std::string& name, bool is_quick) {
  struct __res_state resolver = {};
  if (res_ninit(&resolver) != 0) return absl::UnavailableError("cannot read /etc/resolv.conf");
  const absl::Cleanup close = [&resolver] { res_nclose(&resolver); };
  if (is_quick) {
    resolver.retrans = 1;
    resolver.retry = 2;
  }
  std::vector<unsigned char> response(NS_MAXMSG);
  const int size =
      res_nsearch(&resolver, name.c_str(), ns_c_in, ns_t_srv, response.data(), NS_MAXMSG);
  if (size >= 0) return SrvTargetsOf(response.data(), size);
  if (resolver.res_h_errno == HOST_NOT_FOUND || resolver.res_h_errno == NO_DATA) {
    return std::vector<SrvTarget>();
  }
  return absl::UnavailableError("the name servers gave no answer");
}

}  // namespace

absl::StatusOr<std::vector<SrvTarget>> LookUpSrv(const std::string& name) {
  return AskResolver(name, /*is_quick=*/false);
}

absl::StatusOr<std::vector<SrvTarget>> LookUpSrvQuickly(const std::string& name) {
  return AskResolver(name, /*is_quick=*/true);
}

absl::StatusOr<std::vector<std::string>> DiscoverUrls(const SrvService& service,
                                                      const SrvLookup& lookup) {
  std::vector<std::string> urls;
  absl::Status failure;
  for (const bool tls : {true, false}) {
    const std::string name = SrvNameOf(service, tls);
    const absl::StatusOr<std::vector<SrvTarget>> targets = lookup(name);
    if (!targets.ok()) {
      failure.Update(absl::UnavailableError(
          fmt::format("cannot look up {}: {}", name, std::string(targets.status().message()))));
      continue;
    }
    std::set<std::string> sorted;
    for (const SrvTarget& target : *targets) {
      sorted.insert(fmt::format("{}://{}:{}", tls ? "https" : "http", target.host, target.port));
    }
    urls.insert(urls.end(), sorted.begin(), sorted.end());
  }
  if (!failure.ok() && (urls.empty() || !service.allow_partial)) return failure;
  if (!urls.empty()) return urls;
  return absl::NotFoundError(fmt::format("there are no SRV records for {} or {}",
                                         SrvNameOf(service, true), SrvNameOf(service, false)));
}

}  // namespace stele::server
