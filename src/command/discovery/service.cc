#include "src/command/discovery/service.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace stele {

std::string ServicePrefix(std::string_view domain) {
  const std::vector<std::string> labels =
      absl::StrSplit(absl::AsciiStrToLower(std::string(domain)), '.', absl::SkipEmpty());
  return absl::StrCat("/skydns/", absl::StrJoin(labels.rbegin(), labels.rend(), "/"), "/");
}

std::string ServiceKey(std::string_view domain, std::string_view service, std::string_view id) {
  return ServicePrefix(domain).append(service).append("/").append(id);
}

std::string ServiceValue(const std::string& host, int64_t port) {
  // Without `ttl`, CoreDNS takes the low bits of the lease ID for one.
  nlohmann::json record = {{"host", host}, {"ttl", kServiceTtlSeconds}};
  if (port != 0) record["port"] = port;
  return record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace stele
