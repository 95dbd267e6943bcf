#include "src/server/front/http_access.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"

namespace stele::server {
namespace {

bool Allows(const std::vector<std::string>& list, std::string_view wanted) {
  return std::ranges::any_of(list,
                             [wanted](const auto& one) { return one == "*" || one == wanted; });
}

// "h" of "h:2379", "::1" of "[::1]:2379"; without a port all of it.
std::string_view WithoutPort(std::string_view host) {
  const std::size_t colon = host.rfind(':');
  if (colon == std::string_view::npos) return host;
  const std::string_view name = host.substr(0, colon);
  if (name.starts_with('[') && name.ends_with(']')) return name.substr(1, name.size() - 2);
  return name.find(':') == std::string_view::npos ? name : host;
}

}  // namespace

HttpAccess::Fields HttpAccess::CorsFields(const RequestHead& head) const {
  if (cors_origins.empty()) return {};
  std::string allowed = "*";
  if (!Allows(cors_origins, "*")) {
    const std::optional<std::string> origin = FindField(head.fields, "origin");
    if (!origin || !Allows(cors_origins, *origin)) return {{"Vary", "Origin"}};
    allowed = *origin;
  }
  Fields fields = {{"Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE"},
                   {"Access-Control-Allow-Origin", allowed},
                   {"Access-Control-Allow-Headers", "accept, content-type, authorization"}};
  if (allowed != "*") fields.emplace_back("Vary", "Origin");
  return fields;
}

bool HttpAccess::Answers(const RequestHead& head, bool secure, HttpResponse* answer) const {
  const std::string_view host = WithoutPort(head.authority);
  if (!secure && !hosts.empty() && !Allows(hosts, host)) {
    answer->status = 421;
    answer->body = absl::StrCat("stele: the host \"", ToAbsl(host),
                                "\" is not in --host-whitelist (CVE-2018-5702)\n");
    return true;
  }
  return !cors_origins.empty() && head.method == "OPTIONS";
}

}  // namespace stele::server
