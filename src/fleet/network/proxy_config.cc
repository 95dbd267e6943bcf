#include "src/fleet/network/proxy_config.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/fleet/model/data.h"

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

// A browser reuses a connection for all names in its certificate, and opens another after a 421.
constexpr char kSecureBackends[] = R"(
backend redirect
  mode http
  http-request redirect location https://%[req.hdr(host),field(1,:)]%[pathq] code 308

backend misdirected
  mode http
  http-request return status 421 content-type text/plain string "no job has this domain for HTTPS\n"
)";

// A kept connection would stay with its instance, even when that is about to stop. After a reload,
// closing an idle connection would race with its next request.
constexpr char kHttpFrontend[] = R"(  mode http
  timeout http-request 30s
  timeout client 1h
  option http-server-close
  option idle-close-on-response
)";

constexpr char kTlsFrontend[] = R"(  mode tcp
  tcp-request inspect-delay 5s
  tcp-request content accept if { req.ssl_hello_type 1 }
)";

constexpr char kHttpBackend[] = R"(  mode http
  acl grpc req.hdr(content-type) -i -m reg '^application/grpc($|[+;])'
  http-request set-timeout server 1h if grpc
  use-server grpc if grpc
)";

// From the frontend that reads the server name to the one that ends TLS.
constexpr char kInnerSocket[] = "abns@stele-https";
// The name in the Host header, without a port or the dot of an absolute name.
constexpr char kHostName[] = "req.hdr(host),field(1,:),rtrim(.)";
constexpr char kChallengePath[] = "/.well-known/acme-challenge/";

std::string BindLine(int64_t port) { return absl::StrCat("  bind :", port, "\n"); }

// Empty for the site of all other names.
std::string NameTest(const char* sample, const std::string& name) {
  if (name.empty()) return "";
  const bool is_wildcard = name[0] == '*';
  return absl::StrCat(" { ", sample, " -i -m ", is_wildcard ? "end " : "str ",
                      name.substr(is_wildcard ? 1 : 0), " }");
}

std::string HostTest(const std::string& name) { return NameTest(kHostName, name); }

// Unlike the domain, a wildcard in a certificate stands for only one label.
std::string CoveredHostTest(const std::string& name) {
  if (!name.starts_with("*.")) return HostTest(name);
  return absl::StrCat(" { ", kHostName, " -i -m reg '^[^.]+",
                      absl::StrReplaceAll(name.substr(1), {{".", "[.]"}}), "$' }");
}

std::string UseBackend(const std::string& backend, const std::string& test) {
  return absl::StrCat("  use_backend ", backend, test.empty() ? "" : " if", test, "\n");
}

std::string ServerOf(const Site& site) {
  return absl::StrCat(site.target.first.Text(), ":", site.target.second);
}

class ConfigWriter {
 public:
  explicit ConfigWriter(const Plan& plan) : plan_(plan) {}

  std::string Write() && {
    const bool ends_tls = std::ranges::any_of(plan_.tls_sites, &Site::EndsTls);
    if (ends_tls) text_ += kSecureBackends;
    if (!plan_.http_sites.empty()) AddHttpFrontend();
    if (!plan_.tls_sites.empty()) AddTlsFrontend();
    if (ends_tls) AddHttpsFrontend();
    for (const auto& [name, lines] : backends_) {
      absl::StrAppend(&text_, "\nbackend ", name, "\n", lines);
    }
    return std::move(text_);
  }

 private:
  // One line for each range, because a line has at most 64 words.
  void DefineTrusted() {
    for (const Subnet& range : plan_.trusted_proxies) {
      absl::StrAppend(&text_, "  acl trusted src ", range.Text(), "\n");
    }
  }

  void AddListener(const char* name, int64_t port) {
    absl::StrAppend(&text_, "\nfrontend ", name, "\n", BindLine(port));
    if (!plan_.expects_proxy_protocol) return;
    DefineTrusted();
    text_ += "  tcp-request connection expect-proxy layer4 if trusted\n";
  }

  // Only a trusted proxy's word about the client counts. A balancer that sends the PROXY protocol
  // does not touch the headers.
  void AddForwardingHeaders(const char* scheme) {
    const bool keeps = !plan_.trusted_proxies.empty() && !plan_.expects_proxy_protocol;
    if (keeps) DefineTrusted();
    const auto add = [&](const std::string& action, const char* condition) {
      absl::StrAppend(&text_, "  http-request ", action, keeps ? condition : "", "\n");
    };
    if (keeps) {
      add(R"(set-header X-Forwarded-For "%[req.fhdr(x-forwarded-for)], %[src]")",
          " if trusted { req.fhdr(x-forwarded-for) -m found }");
    }
    add("set-header X-Forwarded-For %[src]",
        " unless trusted { req.fhdr(x-forwarded-for) -m found }");
    add(absl::StrCat("set-header X-Forwarded-Proto ", scheme),
        " unless trusted { req.fhdr(x-forwarded-proto) -m found }");
    for (const char* header : {"Forwarded", "X-Forwarded-Host", "X-Forwarded-Port", "X-Real-IP"}) {
      if (plan_.guards_headers) add(absl::StrCat("del-header ", header), " unless trusted");
    }
  }

  // The answer follows from the token and the account, so no host needs to know the token.
  void AddChallenges() {
    for (const auto& [domain, thumbprint] : plan_.challenges) {
      absl::StrAppend(&text_, "  http-request return status 200 content-type text/plain lf-string ",
                      "\"%[path,field(4,/)].", thumbprint, "\" if", HostTest(domain),
                      " { path_reg '^", kChallengePath, "[-_A-Za-z0-9]+$' }\n");
    }
  }

  void AddHttpRoute(const Site& site) {
    const std::string server = ServerOf(site);
    backends_["http-" + server] =
        absl::StrCat(kHttpBackend, "  server job ", server, "\n  server grpc ", server,
                     " proto h2 weight 0 pool-max-conn 0\n");
    text_ += UseBackend("http-" + server, HostTest(site.name));
  }

  void AddHttpFrontend() {
    AddListener("http", kHttpPort);
    text_ += kHttpFrontend;
    AddForwardingHeaders("http");
    AddChallenges();
    for (const Site& site : plan_.http_sites) {
      // Other challenges go to the job, which may have an ACME client of its own.
      if (site.EndsTls()) {
        text_ += UseBackend(
            "redirect", absl::StrCat(CoveredHostTest(site.name), " !{ path_beg ", kChallengePath,
                                     " } !{ req.hdr(x-forwarded-proto) -i https }"));
      }
      AddHttpRoute(site);
    }
    text_ += "  default_backend unknown\n";
  }

  void AddTlsFrontend() {
    AddListener("tls", kTlsPort);
    text_ += kTlsFrontend;
    for (const Site& site : plan_.tls_sites) {
      const std::string backend = site.EndsTls() ? "to-https" : "tls-" + ServerOf(site);
      backends_[backend] = absl::StrCat(
          "  mode tcp\n  server job ",
          site.EndsTls() ? absl::StrCat(kInnerSocket, " send-proxy-v2") : ServerOf(site), "\n");
      text_ += UseBackend(backend, NameTest("req.ssl_sni", site.name));
    }
  }

  void AddHttpsFrontend() {
    absl::StrAppend(&text_, "\nfrontend https\n  bind ", kInnerSocket,
                    " accept-proxy ssl ssl-min-ver TLSv1.2 alpn h2,http/1.1 strict-sni crt-list ",
                    kCertificateList, "\n", kHttpFrontend);
    // A change of the list must change the configuration.
    absl::StrAppend(&text_, "  # list ", Sha256Hex(CertificateList(plan_)), "\n");
    AddForwardingHeaders("https");
    AddChallenges();
    for (const Site& site : plan_.http_sites) {
      if (site.EndsTls()) {
        AddHttpRoute(site);
      } else if (!site.name.empty()) {
        text_ += UseBackend("misdirected", HostTest(site.name));
      }
    }
    text_ += "  default_backend misdirected\n";
  }

  const Plan& plan_;
  std::string text_;
  StringMap backends_;
};

}  // namespace

std::string ProxyConfig(const Plan& plan) {
  if (plan.http_sites.empty() && plan.tls_sites.empty()) return "";
  return absl::StrCat("# Written by stele-agent.\nglobal\n  stats socket unix@", kProxySocket,
                      " mode 600 level admin expose-fd listeners\n", kProxyPreamble,
                      ConfigWriter(plan).Write());
}

std::string CertificateList(const Plan& plan) {
  std::string list;
  for (const Site& site : plan.tls_sites) {
    if (!site.EndsTls()) continue;
    absl::StrAppend(&list, "../", kCertificateDirectory, "/", site.certificate, " ", site.name,
                    "\n");
  }
  return list;
}

std::set<HostPort> ProxyPorts(const std::string& config) {
  std::set<HostPort> ports;
  for (const int64_t port : {kHttpPort, kTlsPort}) {
    if (config.find(BindLine(port)) != std::string::npos) ports.emplace(Protocol::kTcp, port);
  }
  return ports;
}

}  // namespace stele::fleet::network
