// Preloaded into steled by host_faults_test.py to imitate a slow name server and file systems that
// do not reserve blocks.
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <string_view>
#include <thread>

// Names under slow.test resolve to 127.0.0.1 after 5.1 s, as when the first name server is down.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* hints,
                           addrinfo** result) {
  if (name != nullptr && std::string_view(name).ends_with(".slow.test")) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5100));
    name = "127.0.0.1";
  }
  const auto real = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(name, service, hints, result);
}

// FAKE_FALLOCATE=sparse succeeds without holding a block, as OpenZFS does; =unsupported refuses.
extern "C" int fallocate(int fd, int mode, off_t offset, off_t length) {
  const char* fake = std::getenv("FAKE_FALLOCATE");
  if (fake == nullptr) {
    const auto real = reinterpret_cast<decltype(&fallocate)>(dlsym(RTLD_NEXT, "fallocate"));
    return real(fd, mode, offset, length);
  }
  if (std::string_view(fake) == "unsupported") {
    errno = EOPNOTSUPP;
    return -1;
  }
  struct stat file {};
  if (fstat(fd, &file) != 0) return -1;
  return mode == 0 && file.st_size < offset + length ? ftruncate(fd, offset + length) : 0;
}
