#include "src/fleet/network/proxy_config.h"

#include "absl/strings/str_cat.h"

namespace stele::fleet::network {
namespace {

constexpr char kProxyPreamble[] = R"(  uid 65534
  gid 65534
  fd-hard-limit 65536
  hard-stop-after 1h

defaults
  timeout connect 5s
  timeout client 5m
  timeout server 5m
  timeout tunnel 1h

backend unknown
  mode http
  http-request return status 404 content-type text/plain string "no job has this domain\n"
)";

// A kept connection would stay with its instance, even when that is about to stop.
constexpr char kHttpFrontend[] = R"(  mode http
  timeout http-request 30s
  option http-server-close
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Forwarded-Proto http
)";

constexpr char kTlsFrontend[] = R"(  mode tcp
  tcp-request inspect-delay 5s
  tcp-request content accept if { req.ssl_hello_type 1 }
)";

std::string BindLine(int64_t port) { return absl::StrCat("  bind :", port, "\n"); }

std::string Frontend(int64_t port, const std::vector<Site>& sites) {
  if (sites.empty()) return "";
  const bool is_http = port == kHttpPort;
  const char* kind = is_http ? "http" : "tls";
  std::string text = absl::StrCat("\nfrontend ", kind, "\n", BindLine(port),
                                  is_http ? kHttpFrontend : kTlsFrontend);
  StringMap backends;
  for (const Site& site : sites) {
    const std::string server = absl::StrCat(site.target.first.Text(), ":", site.target.second);
    const std::string backend = absl::StrCat(kind, "-", server);
    backends[backend] = server;
    absl::StrAppend(&text, "  use_backend ", backend);
    if (!site.name.empty()) {
      const bool is_wildcard = site.name[0] == '*';
      absl::StrAppend(&text, " if { ", is_http ? "req.hdr(host),field(1,:)" : "req.ssl_sni",
                      " -i -m ", is_wildcard ? "end " : "str ",
                      site.name.substr(is_wildcard ? 1 : 0), " }");
    }
    text += "\n";
  }
  if (is_http) text += "  default_backend unknown\n";
  for (const auto& [backend, server] : backends) {
    absl::StrAppend(&text, "\nbackend ", backend, "\n  mode ", is_http ? "http" : "tcp",
                    "\n  server job ", server, "\n");
  }
  return text;
}

}  // namespace

std::string ProxyConfig(const Plan& plan) {
  if (plan.http_sites.empty() && plan.tls_sites.empty()) return "";
  return absl::StrCat("# Written by stele-agent.\nglobal\n  stats socket unix@", kProxySocket,
                      " mode 600 level admin expose-fd listeners\n", kProxyPreamble,
                      Frontend(kHttpPort, plan.http_sites), Frontend(kTlsPort, plan.tls_sites));
}

std::set<HostPort> ProxyPorts(const std::string& config) {
  std::set<HostPort> ports;
  for (const int64_t port : {kHttpPort, kTlsPort}) {
    if (config.find(BindLine(port)) != std::string::npos) ports.emplace(Protocol::kTcp, port);
  }
  return ports;
}

}  // namespace stele::fleet::network
