#include "src/fleet/network/probe.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <random>

#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

constexpr int64_t kIpAndUdpHeaderBytes = 28;
// That many zeros are a DNS message without a question, to which the DNS server responds.
constexpr int64_t kSmallestPayload = 12;

// `call` is bind or connect.
Descriptor ProbeSocket(Protocol protocol, const Target& target,
                       int (*call)(int, const sockaddr*, socklen_t)) {
  const int type = protocol == Protocol::kTcp ? SOCK_STREAM : SOCK_DGRAM;
  Descriptor opened(socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const sockaddr_in address = {
      AF_INET, htons(static_cast<uint16_t>(target.second)), {htonl(target.first.bits)}, {}};
  const int result =
      call(opened.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address));
  return result == 0 || errno == EINPROGRESS ? std::move(opened) : Descriptor();
}

std::string HostSideCommands(const ProbeLink& link, int namespace_fd) {
  const char* device = ProbeDevice(link.origin);
  std::string commands =
      absl::StrCat("link add ", device, " mtu ", link.mtu, " type veth peer name eth0 mtu ",
                   link.mtu, " netns /proc/", getpid(), "/fd/", namespace_fd, "\n");
  if (link.origin == Origin::kInside) {
    absl::StrAppend(&commands, "link set ", device, " master ", kBridge, "\nlink set dev ", device,
                    " type bridge_slave hairpin on\n");
  } else {
    absl::StrAppend(&commands, "address add ", link.gateway.Text(), " peer ", link.address.Text(),
                    " scope link dev ", device, "\n");
  }
  return absl::StrCat(commands, "link set ", device, " up\n");
}

std::string ProbeSideCommands(const ProbeLink& link) {
  return absl::StrCat("link set eth0 address ", link.address.Mac(), " up\naddress add ",
                      link.address.Text(), "/24 dev eth0\nroute add default via ",
                      link.gateway.Text(), "\n");
}

}  // namespace

absl::StatusOr<std::shared_ptr<const Probe>> Probe::Attach(const ProbeLink& link) {
  std::shared_ptr<Probe> probe(new Probe(link));
  // A namespace belongs to a thread, and the caller's must remain the host's.
  absl::Status status;
  std::thread([&] { status = probe->CreateNamespace(); }).join();
  if (status.ok()) status = RunBatch("ip", HostSideCommands(link, probe->namespace_.get()));
  if (!status.ok()) return status;
  std::thread([&] {
    status = setns(probe->namespace_.get(), CLONE_NEWNET) == 0
                 ? RunBatch("ip", ProbeSideCommands(link))
                 : absl::ErrnoToStatus(errno, "cannot enter a network namespace");
  }).join();
  if (!status.ok()) return status;
  probe->responder_ = std::thread(&Probe::Respond, probe.get());
  return probe;
}

Probe::Probe(const ProbeLink& link)
    : link_(link),
      id_(absl::StrCat(absl::Hex(std::random_device()()), absl::Hex(std::random_device()()))),
      stop_(eventfd(0, EFD_CLOEXEC)) {}

Probe::~Probe() {
  eventfd_write(stop_.get(), 1);
  if (responder_.joinable()) responder_.join();
}

absl::Status Probe::CreateNamespace() {
  if (unshare(CLONE_NEWNET) == 0) {
    namespace_ = Descriptor(open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
    tcp_ = ProbeSocket(Protocol::kTcp, {{}, kProbePort}, bind);
    udp_ = ProbeSocket(Protocol::kUdp, {{}, kProbePort}, bind);
    if (stop_ && namespace_ && udp_ && listen(tcp_.get(), SOMAXCONN) == 0) return absl::OkStatus();
  }
  return absl::ErrnoToStatus(errno, "cannot create a network namespace");
}

Descriptor Probe::Send(const Check& check) const {
  if (setns(namespace_.get(), CLONE_NEWNET) != 0) return Descriptor();
  Descriptor opened = ProbeSocket(check.protocol, check.target, connect);
  if (check.protocol == Protocol::kTcp) {
    // After a reset, connection tracking forgets the connection within seconds.
    const linger reset = {1, 0};
    setsockopt(opened.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    return opened;
  }
  const int64_t size = std::max(kSmallestPayload, check.packet_bytes - kIpAndUdpHeaderBytes);
  const std::string payload(static_cast<size_t>(size), '\0');
  const bool is_sent = send(opened.get(), payload.data(), payload.size(), 0) == size;
  return is_sent ? std::move(opened) : Descriptor();
}

void Probe::Respond() const {
  std::array<pollfd, 3> waits = {
      {{stop_.get(), POLLIN, 0}, {tcp_.get(), POLLIN, 0}, {udp_.get(), POLLIN, 0}}};
  std::string buffer(kMaxMtu, '\0');
  while (waits[0].revents == 0) {
    if (poll(waits.data(), waits.size(), -1) <= 0) continue;
    if (waits[1].revents != 0 && !Descriptor(accept4(tcp_.get(), nullptr, nullptr, SOCK_CLOEXEC))) {
      poll(waits.data(), 1, 100);  // without free descriptors, the listener stays readable
    }
    sockaddr_in sender = {};
    socklen_t length = sizeof(sender);
    auto* address = reinterpret_cast<sockaddr*>(&sender);
    const ssize_t size = recvfrom(udp_.get(), buffer.data(), buffer.size(), 0, address, &length);
    // Two probes must not echo a forged datagram between them.
    if (size <= 0 || ntohs(sender.sin_port) == kProbePort) continue;
    sendto(udp_.get(), buffer.data(), static_cast<size_t>(size), 0, address, length);
  }
}

}  // namespace stele::fleet::network
