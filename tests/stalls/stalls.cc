// Preloaded, it adds short random stalls to the disk writes, syncs and thread wake-ups of steled,
// stele and stele-agent, so that rare orders of events become common. $STALLS_SEED seeds the draws.
#include <dlfcn.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <string_view>

namespace {

struct StallRule {
  std::uint64_t one_in;
  std::uint64_t longest_ns;
};

constexpr StallRule kDisk = {.one_in = 8, .longest_ns = 60'000'000};
constexpr StallRule kWakeUp = {.one_in = 32, .longest_ns = 20'000'000};
// All threads of a process together stall for at most one part in so many of the time.
constexpr std::int64_t kTimeParts = 10;

// There are no locks, because a program may fork at any time.
struct StallState {
  std::atomic<bool> is_on = false;
  std::atomic<std::uint64_t> position = 0;
  std::atomic<std::int64_t> allowed_from_ns = 0;
};

StallState& State() {
  static constinit StallState state;
  return state;
}

[[gnu::constructor]] void TurnOnInOwnPrograms() {
  std::array<char, PATH_MAX> buffer = {};
  const char* const seed = std::getenv("STALLS_SEED");
  if (seed == nullptr || readlink("/proc/self/exe", buffer.data(), buffer.size() - 1) < 0) return;
  const std::string_view path = buffer.data();
  // Without the process ID, every short command would stall at the same calls.
  State().position = (std::strtoull(seed, nullptr, 10) << 32) + static_cast<unsigned>(getpid());
  State().is_on =
      path.ends_with("/steled") || path.ends_with("/stele") || path.ends_with("/stele-agent");
}

// SplitMix64.
std::uint64_t Draw() {
  std::uint64_t bits = State().position += 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return bits ^ (bits >> 31);
}

void MaybeStall(StallRule rule) {
  if (!State().is_on || Draw() % rule.one_in != 0) return;
  const timespec stall = {0, static_cast<std::int64_t>(Draw() % rule.longest_ns)};
  timespec now = {};
  clock_gettime(CLOCK_MONOTONIC, &now);
  const std::int64_t now_ns = now.tv_sec * 1'000'000'000 + now.tv_nsec;
  const std::int64_t next_ns = now_ns + kTimeParts * stall.tv_nsec;
  std::int64_t from_ns = State().allowed_from_ns;
  if (now_ns >= from_ns && State().allowed_from_ns.compare_exchange_strong(from_ns, next_ns)) {
    const int saved = errno;
    nanosleep(&stall, nullptr);
    errno = saved;
  }
}

// Calls the C library's function that `Own` replaces.
template <auto Own, typename... Arguments>
auto CallOriginal(const char* name, Arguments... arguments) {
  static constinit std::atomic<void*> original = nullptr;
  if (original == nullptr) original = dlsym(RTLD_NEXT, name);
  return reinterpret_cast<decltype(Own)>(original.load())(arguments...);
}

int WakeLate(int result) {
  MaybeStall(kWakeUp);
  return result;
}

}  // namespace

extern "C" ssize_t pwrite(int fd, const void* buf, size_t n, off_t offset) {
  MaybeStall(kDisk);
  return CallOriginal<pwrite>("pwrite", fd, buf, n, offset);
}

extern "C" int fsync(int fd) {
  MaybeStall(kDisk);
  return CallOriginal<fsync>("fsync", fd);
}

extern "C" int fdatasync(int fildes) {
  MaybeStall(kDisk);
  return CallOriginal<fdatasync>("fdatasync", fildes);
}

extern "C" int epoll_wait(int epfd, epoll_event* events, int maxevents, int timeout) {
  return WakeLate(CallOriginal<epoll_wait>("epoll_wait", epfd, events, maxevents, timeout));
}

extern "C" int pthread_cond_wait(pthread_cond_t* cond, pthread_mutex_t* mutex) {
  return WakeLate(CallOriginal<pthread_cond_wait>("pthread_cond_wait", cond, mutex));
}

extern "C" int pthread_cond_clockwait(pthread_cond_t* cond, pthread_mutex_t* mutex,
                                      clockid_t clock_id, const timespec* abstime) {
  return WakeLate(CallOriginal<pthread_cond_clockwait>("pthread_cond_clockwait", cond, mutex,
                                                       clock_id, abstime));
}
