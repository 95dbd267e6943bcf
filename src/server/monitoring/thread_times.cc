#include "src/server/monitoring/thread_times.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace stele::server {
namespace {

std::vector<int> ThreadsNamed(bool (*is_wanted)(const std::string& name)) {
  std::vector<int> threads;
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error), end;
       !error && task != end; task.increment(error)) {
    std::string name;
    std::ifstream(task->path() / "comm") >> name;
    if (is_wanted(name)) threads.push_back(std::stoi(task->path().filename()));
  }
  return threads;
}

}  // namespace

std::vector<int> RequestThreads() {
  return ThreadsNamed([](const std::string& name) {
    return name == "raft" || name == "apply" || name == "watch" || name == "peers" ||
           name.starts_with("front");
  });
}

std::vector<int> StoreThreads() {
  return ThreadsNamed([](const std::string& name) { return name.starts_with("rocksdb:"); });
}

std::map<int, ThreadTime> ReadThreadTimes(const std::vector<int>& threads) {
  std::map<int, ThreadTime> times;
  for (const int id : threads) {
    std::ifstream file(absl::StrCat("/proc/self/task/", id, "/schedstat"));
    std::int64_t running_ns = 0;
    std::int64_t waiting_ns = 0;
    if (file >> running_ns >> waiting_ns) {
      times[id] = {absl::Nanoseconds(running_ns), absl::Nanoseconds(waiting_ns)};
    }
  }
  return times;
}

}  // namespace stele::server
