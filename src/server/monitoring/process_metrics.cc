#include "src/server/monitoring/process_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <system_error>

namespace stele::server {
namespace {

struct MemoryBytes {
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
};

MemoryBytes Memory() {
  std::ifstream statm("/proc/self/statm");
  std::uint64_t pages = 0;
  std::uint64_t resident = 0;
  statm >> pages >> resident;
  const auto page = static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  return {pages * page, resident * page};
}

double CpuSeconds() {
  timespec used{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

std::int64_t OpenDescriptors() {
  std::error_code error;
  const std::filesystem::directory_iterator entries("/proc/self/fd", error);
  return error ? 0 : std::distance(begin(entries), end(entries));
}

double Limit(__rlimit_resource resource) {
  rlimit limit{};
  getrlimit(resource, &limit);
  return static_cast<double>(limit.rlim_cur);
}

// Field 22 of the process's stat, in ticks since the machine started.
double StartSeconds() {
  std::ifstream stat("/proc/self/stat");
  std::string text;
  std::getline(stat, text);
  std::size_t at = text.rfind(')');  // the name may hold anything
  for (int field = 2; field < 22 && at != std::string::npos; ++field) at = text.find(' ', at + 1);
  if (at == std::string::npos) return 0;
  timespec now{};
  timespec up{};
  clock_gettime(CLOCK_REALTIME, &now);
  clock_gettime(CLOCK_BOOTTIME, &up);
  const double started =
      std::strtod(text.c_str() + at, nullptr) / static_cast<double>(sysconf(_SC_CLK_TCK));
  return static_cast<double>(now.tv_sec - up.tv_sec) + started;
}

// In this file, each line of names is followed by a line of their values.
void AddNetworkBytes(Families* families) {
  std::ifstream netstat("/proc/self/net/netstat");
  for (std::string head, row; std::getline(netstat, head) && std::getline(netstat, row);) {
    std::istringstream names(head);
    std::istringstream values(row);
    for (std::string name, value; names >> name && values >> value;) {
      if (name == "InOctets") {
        families->Counter("process_network_receive_bytes_total",
                          "Bytes received in the network namespace.", std::stod(value));
      } else if (name == "OutOctets") {
        families->Counter("process_network_transmit_bytes_total",
                          "Bytes sent in the network namespace.", std::stod(value));
      }
    }
  }
}

}  // namespace

void AddProcessMetrics(Families* families) {
  static const double started = StartSeconds();
  const MemoryBytes memory = Memory();
  const std::int64_t open = OpenDescriptors();
  const double open_max = Limit(RLIMIT_NOFILE);
  families->Gauge("os_fd_used", "Open file descriptors.", open);
  families->Gauge("os_fd_limit", "Maximum number of open file descriptors.", open_max);
  families->Counter("process_cpu_seconds_total", "User and system CPU time.", CpuSeconds());
  families->Gauge("process_max_fds", "Maximum number of open file descriptors.", open_max);
  AddNetworkBytes(families);
  families->Gauge("process_open_fds", "Open file descriptors.", open);
  families->Gauge("process_resident_memory_bytes", "Resident memory.", memory.resident);
  families->Gauge("process_start_time_seconds", "Start time of the process in Unix time.", started);
  families->Gauge("process_virtual_memory_bytes", "Virtual memory.", memory.total);
  families->Gauge("process_virtual_memory_max_bytes", "Maximum virtual memory in bytes.",
                  Limit(RLIMIT_AS));
}

}  // namespace stele::server
