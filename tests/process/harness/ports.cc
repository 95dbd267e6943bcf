#include "tests/process/harness/ports.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>
#include <mutex>
#include <random>
#include <string>

#include "src/raft/check.h"

namespace stele::process {
namespace {

// python/reserved_ports.py has the same two values.
constexpr int kLowestPort = 10000;
constexpr int kBlockSize = 32;

int LowestOutgoingPort() {
  std::ifstream range("/proc/sys/net/ipv4/ip_local_port_range");
  int lowest = 0;
  range >> lowest;
  return lowest > kLowestPort + 1000 ? lowest : 32768;
}

bool IsFree(int port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  STELE_CHECK(fd >= 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool bound = bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
  close(fd);
  return bound;
}

// Binds an abstract Unix socket named after the block, and keeps it until the process ends.
bool TryReserveBlock(int first_port) {
  const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  STELE_CHECK(fd >= 0);
  const std::string name = "stele-test-ports-" + std::to_string(first_port);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  if (bind(fd, reinterpret_cast<const sockaddr*>(&address), size) == 0) return true;
  close(fd);
  return false;
}

// Returns the first port of the block.
int ReserveBlock() {
  const int blocks = (LowestOutgoingPort() - kLowestPort) / kBlockSize;
  std::random_device random;
  const int start = std::uniform_int_distribution<int>(0, blocks - 1)(random);
  for (int tried = 0;; ++tried) {
    STELE_CHECK(tried < blocks);
    const int first_port = kLowestPort + (start + tried) % blocks * kBlockSize;
    if (TryReserveBlock(first_port)) return first_port;
  }
}

}  // namespace

std::vector<int> FreePorts(int count) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  static int next = 0;
  static int block_end = 0;
  std::vector<int> ports;
  while (std::ssize(ports) < count) {
    if (next == block_end) {
      next = ReserveBlock();
      block_end = next + kBlockSize;
    }
    const int port = next++;
    if (IsFree(port)) ports.push_back(port);
  }
  return ports;
}

}  // namespace stele::process
