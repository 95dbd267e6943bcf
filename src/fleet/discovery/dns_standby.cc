#include "src/fleet/discovery/dns_standby.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/spawn.h"

namespace stele::dns {
namespace {

// The standby's descriptors. The agent holds the other end of the pipe, and never writes.
enum Inherited { kUdpSocket = 3, kTcpSocket, kAgentPipe, kHandoverSocket, kFirstUnused };

constexpr char kHandoverFile[] = "dns.sock";

using SocketPair = std::array<int, 2>;

// One byte, and the two sockets.
struct Handover {
  Handover() = default;
  Handover(const Handover&) = delete;
  Handover& operator=(const Handover&) = delete;

  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(SocketPair))> control = {};
  char byte = 0;
  iovec data = {&byte, 1};
  msghdr header = {nullptr, 0, &data, 1, control.data(), control.size(), 0};
};

// `attach` is bind or connect. The path goes through /proc, because it must be short.
Descriptor HandoverSocket(const std::string& directory, decltype(&connect) attach) {
  const Descriptor folder(open(directory.c_str(), O_PATH | O_CLOEXEC));
  sockaddr_un address = {AF_UNIX, {}};
  absl::StrCat("/proc/self/fd/", folder.get(), "/", kHandoverFile)
      .copy(address.sun_path, sizeof(address.sun_path) - 1);
  Descriptor result(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  fchmod(result.get(), 0600);  // the mode of the file that bind creates
  const bool is_attached =
      attach(result.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  return is_attached ? std::move(result) : Descriptor();
}

Listeners ListenersOf(const SocketPair& sockets) {
  Listeners result = {Descriptor(sockets[0]), Descriptor(sockets[1]), {}};
  result.address.length = sizeof(result.address.storage);
  getsockname(result.udp.get(), result.address.address(), &result.address.length);
  return result;
}

void LimitWaiting(const Descriptor& socket) {
  const timeval patience = {5, 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
}

// Empty if the agent has ended meanwhile.
std::string WantedAddress(const Descriptor& agent) {
  LimitWaiting(agent);
  std::array<char, 256> text = {};
  recv(agent.get(), text.data(), text.size() - 1, 0);
  return text.data();
}

bool PassSockets(const Descriptor& agent) {
  Handover message;
  cmsghdr* part = CMSG_FIRSTHDR(&message.header);
  const SocketPair sockets = {kUdpSocket, kTcpSocket};
  part->cmsg_level = SOL_SOCKET;
  part->cmsg_type = SCM_RIGHTS;
  part->cmsg_len = CMSG_LEN(sizeof(sockets));
  std::memcpy(CMSG_DATA(part), sockets.data(), sizeof(sockets));
  return sendmsg(agent.get(), &message.header, MSG_NOSIGNAL) == 1;
}

// Returns 0 or an errno.
int SpawnSelf(Strings& words, const std::array<int, kFirstUnused - kUdpSocket>& inherited) {
  std::vector<int> descriptors(kUdpSocket, -1);
  descriptors.insert(descriptors.end(), inherited.begin(), inherited.end());
  pid_t pid = 0;
  return Spawn({"/proc/self/exe", words, descriptors, SpawnAs::kOwnSession}, &pid);
}

}  // namespace

std::optional<Listeners> TakeFromStandby(const std::string& directory, const std::string& address) {
  const Descriptor standby = HandoverSocket(directory, connect);
  LimitWaiting(standby);
  send(standby.get(), address.data(), address.size(), MSG_NOSIGNAL);
  Handover message;
  if (recvmsg(standby.get(), &message.header, MSG_CMSG_CLOEXEC) != 1) return std::nullopt;
  const cmsghdr* part = CMSG_FIRSTHDR(&message.header);
  SocketPair sockets = {};
  if (part == nullptr || part->cmsg_len != CMSG_LEN(sizeof(sockets))) return std::nullopt;
  std::memcpy(sockets.data(), CMSG_DATA(part), sizeof(sockets));
  return ListenersOf(sockets);
}

absl::Status StartStandby(const std::string& directory, const Listeners& listeners,
                          Strings arguments) {
  unlink(absl::StrCat(directory, "/", kHandoverFile).c_str());
  const Descriptor handover = HandoverSocket(directory, bind);
  std::array<int, 2> ends = {-1, -1};  // the second stays open until this process ends
  const bool is_prepared =
      handover.get() >= 0 && listen(handover.get(), 1) == 0 && pipe2(ends.data(), O_CLOEXEC) == 0;
  const Descriptor agent(ends[0]);
  arguments.insert(arguments.begin(), "stele-agent");
  const int error = is_prepared ? SpawnSelf(arguments, {listeners.udp.get(), listeners.tcp.get(),
                                                        agent.get(), handover.get()})
                                : errno;
  if (error == 0) return absl::OkStatus();
  return absl::UnknownError(absl::StrCat("cannot start a standby in ", directory, ": ",
                                         std::generic_category().message(error)));
}

void StandBy(const std::string& directory,
             const std::function<std::unique_ptr<DnsServer>(Listeners)>& serve) {
  prctl(PR_SET_NAME, "stele-dns");
  char nothing = 0;
  if (read(kAgentPipe, &nothing, 1) != 0) return;
  std::unique_ptr<DnsServer> server = serve(ListenersOf({kUdpSocket, kTcpSocket}));
  const std::string file = absl::StrCat(directory, "/", kHandoverFile);
  pollfd wait = {kHandoverSocket, POLLIN, 0};
  while (server != nullptr && access(file.c_str(), F_OK) == 0) {
    if (poll(&wait, 1, 5000) <= 0) continue;
    const Descriptor agent(accept(kHandoverSocket, nullptr, nullptr));
    const std::string wanted = WantedAddress(agent);
    if (wanted == server->address()) {
      if (!PassSockets(agent)) continue;
      close(kHandoverSocket);
      server->Finish();
    }
    if (!wanted.empty()) server.reset();
  }
}

}  // namespace stele::dns
