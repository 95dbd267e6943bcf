// Preloaded into steled: delays execv until the file $STELE_TEST_EXEC_GATE exists, so that a test
// can see what the other threads do while a member is about to restart itself.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

// A thread that has asked for the restart calls this, and never goes on.
extern "C" int pause() {
  std::fputs("a thread waits for the restart\n", stderr);
  while (true) sleep(1);  // NOLINT(concurrency-mt-unsafe)
}

// NOLINTNEXTLINE(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" int execv(const char* path, char* const* arguments) {
  const char* const gate = std::getenv("STELE_TEST_EXEC_GATE");  // NOLINT(concurrency-mt-unsafe)
  while (gate != nullptr && access(gate, F_OK) != 0) usleep(10'000);
  return execve(path, arguments, environ);
}
