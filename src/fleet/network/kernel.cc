#include "src/fleet/network/kernel.h"

#include <arpa/inet.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <sys/un.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/command/system/files.h"

namespace stele::fleet::network {
namespace {

template <typename Address>
bool Bind(const Descriptor& socket, const Address& address) {
  return bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
}

}  // namespace

uint32_t RulesetGeneration() {
  // Closing such a socket can wait for the kernel's cleanup of rules.
  static const Descriptor netlink(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
  struct {
    nlmsghdr header;
    nfgenmsg family;
    nlattr attribute;  // this and the next are only in the reply
    uint32_t generation;
  } message = {};
  message.header = {NLMSG_LENGTH(sizeof(nfgenmsg)), NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                    NLM_F_REQUEST, 0, 0};
  const bool is_answered =
      send(netlink.get(), &message, message.header.nlmsg_len, 0) > 0 &&
      recv(netlink.get(), &message, sizeof(message), MSG_DONTWAIT) == sizeof(message) &&
      message.header.nlmsg_type != NLMSG_ERROR && message.attribute.nla_type == NFTA_GEN_ID;
  return is_answered ? ntohl(message.generation) : 0;
}

Descriptor WatchDevices() {
  Descriptor netlink(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  Bind(netlink,
       sockaddr_nl{AF_NETLINK, 0, 0, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE});
  return netlink;
}

bool Drain(const Descriptor& socket) {
  bool has_read = false;
  char byte = 0;
  while (recv(socket.get(), &byte, 1, MSG_DONTWAIT) > 0 || errno == ENOBUFS) has_read = true;
  return has_read;
}

bool IsHeld(const HostPort& port) {
  const bool is_tcp = port.first == Protocol::kTcp;
  const Descriptor probe(socket(AF_INET, (is_tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_CLOEXEC, 0));
  const int reuses = is_tcp ? 1 : 0;  // connections that are closing do not count
  setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &reuses, sizeof(reuses));
  return !Bind(probe, sockaddr_in{AF_INET, htons(static_cast<uint16_t>(port.second)), {}, {}}) &&
         errno == EADDRINUSE;
}

Descriptor LockNamespace() {
  Descriptor lock(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  return Bind(lock, sockaddr_un{AF_UNIX, "\0stele-agent-network"}) ? std::move(lock) : Descriptor();
}

absl::Status SetSwitch(const std::string& name, bool is_on) {
  const char* value = is_on ? "1\n" : "0\n";
  const std::string path = "/proc/sys/net/" + name;
  if (ContentOf(path) == value || (std::ofstream(path) << value << std::flush)) {
    return absl::OkStatus();
  }
  return absl::UnknownError(
      absl::StrCat("cannot set ", path, ": ", std::generic_category().message(errno)));
}

}  // namespace stele::fleet::network
