// A plan as the configuration of HAProxy. Pure.
#pragma once

#include <set>
#include <string>

#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

// In the proxy's working directory. Through it, the next proxy gets the listening sockets.
inline constexpr char kProxySocket[] = "haproxy.sock";

inline constexpr char kCertificateList[] = "certificates.txt";

// Empty if the plan needs no proxy.
std::string ProxyConfig(const Plan& plan);
// The content of kCertificateList.
std::string CertificateList(const Plan& plan);

// The ports that a result of ProxyConfig listens on.
std::set<HostPort> ProxyPorts(const std::string& config);

}  // namespace stele::fleet::network
