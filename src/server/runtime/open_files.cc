#include "src/server/runtime/open_files.h"

#include <sys/resource.h>

#include <algorithm>

namespace stele::server {
namespace {

// For the log, backups, and links to members.
constexpr std::size_t kOtherFiles = 256;
// 20 million keys that were written in order lie in 1,500 tables.
constexpr std::size_t kStoreFilesMin = 512;
constexpr std::size_t kStoreFilesMax = 4096;
// The peers, the metrics and HTTP alone have their own ports.
constexpr std::size_t kOtherPorts = 3;
constexpr std::size_t kSmallShare = 12;

}  // namespace

void RaiseOpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);  // if not, there is less room for clients
}

std::size_t OpenFileLimit() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

int StoreFiles(std::size_t open_files) {
  const std::size_t wanted = std::clamp(open_files / 4, kStoreFilesMin, kStoreFilesMax);
  return static_cast<int>(std::min(wanted, open_files / 3));
}

ConnectionShares ShareConnections(std::uint64_t wanted, std::size_t open_files) {
  const std::size_t own = std::min(StoreFiles(open_files) + kOtherFiles, open_files / 2);
  const std::size_t sockets = open_files - own;
  const std::size_t others = std::max<std::size_t>(sockets / kSmallShare, 1);
  const std::size_t clients = std::max<std::size_t>(sockets - kOtherPorts * others, 1);
  return {std::min<std::size_t>(wanted, clients), others};
}

}  // namespace stele::server
