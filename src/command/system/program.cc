#include "src/command/system/program.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/descriptor.h"
#include "src/base/spawn.h"
#include "src/client/boot_time.h"
#include "src/command/system/files.h"

namespace stele {
namespace {

using text::Strings;

constexpr off_t kMaxOutput = 1 << 20;
constexpr off_t kMaxErrorOutput = 2000;

// A file in memory. Unlike a pipe, it never blocks the program or waits for the program's children.
class Capture {
 public:
  int file() const { return file_.get(); }

  off_t Size() const {
    struct stat status = {};
    return fstat(file(), &status) == 0 ? status.st_size : 0;
  }

  std::string Tail(off_t limit) const {
    const off_t size = Size();
    const off_t start = std::max<off_t>(0, size - limit);
    std::string text(static_cast<size_t>(size - start), '\0');
    text.resize(
        static_cast<size_t>(std::max<ssize_t>(0, pread(file(), text.data(), text.size(), start))));
    return text;
  }

 private:
  const Descriptor file_{memfd_create("output", MFD_CLOEXEC)};
};

absl::StatusOr<std::string> RunToEnd(Strings& words, const Capture* input, absl::Duration timeout,
                                     const std::function<void(const std::string&)>& on_output) {
  const Capture output;
  const Capture errors;
  pid_t pid = 0;
  const int error = Spawn(
      {words[0], words, {input == nullptr ? -1 : input->file(), output.file(), errors.file()}},
      &pid);
  if (error != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot run ", words[0], ": ", std::generic_category().message(error)));
  }
  const client::TimeLimit limit(timeout);
  int ended = 0;
  off_t seen = 0;
  absl::Duration pause = absl::Milliseconds(1);
  while (waitpid(pid, &ended, WNOHANG) == 0) {
    const bool is_flooding = output.Size() + errors.Size() > 16 * kMaxOutput;
    if (limit.IsOver() || is_flooding) {
      kill(-pid, SIGKILL);
      waitpid(pid, &ended, 0);
      if (is_flooding) return absl::ResourceExhaustedError(words[0] + " printed too much");
      return absl::DeadlineExceededError(
          absl::StrCat(words[0], " did not end within ", absl::FormatDuration(timeout)));
    }
    if (on_output && output.Size() > seen) {
      seen = output.Size();
      on_output(output.Tail(kMaxOutput));
    }
    absl::SleepFor(pause);
    pause = std::min(pause * 1.5, absl::Milliseconds(20));
  }
  if (on_output && output.Size() > seen) on_output(output.Tail(kMaxOutput));
  if (WIFSIGNALED(ended)) {
    return absl::UnavailableError(absl::StrCat(words[0], " ended by signal ", WTERMSIG(ended)));
  }
  if (WEXITSTATUS(ended) == 0) return output.Tail(kMaxOutput);
  std::string message = errors.Tail(kMaxErrorOutput);
  absl::StripAsciiWhitespace(&message);
  return absl::UnknownError(
      message.empty() ? absl::StrCat(words[0], " exited with code ", WEXITSTATUS(ended)) : message);
}

}  // namespace

absl::StatusOr<std::string> RunProgram(Strings words, absl::Duration timeout,
                                       const std::function<void(const std::string&)>& on_output) {
  return RunToEnd(words, nullptr, timeout, on_output);
}

absl::StatusOr<std::string> RunProgramOn(const std::string& input, Strings words,
                                         absl::Duration timeout) {
  const Capture file;
  if (pwrite(file.file(), input.data(), input.size(), 0) != std::ssize(input)) {
    return absl::ResourceExhaustedError("no memory for the input of " + words[0]);
  }
  return RunToEnd(words, &file, timeout, {});
}

absl::StatusOr<std::string> StreamProgram(const Strings& words, const OnBytes& on_output,
                                          int tolerated_code) {
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return SystemError("cannot run " + words[0]);
  const Descriptor output(ends[0]);
  const Capture errors;
  pid_t pid = 0;
  errno = Spawn({words[0], words, {-1, Descriptor(ends[1]).get(), errors.file()}}, &pid);
  if (errno != 0) return SystemError("cannot run " + words[0]);
  absl::Status status;
  for (std::string piece(64 << 10, '\0'); status.ok();) {
    pollfd wanted = {output.get(), POLLIN, 0};
    const ssize_t size =
        poll(&wanted, 1, 200) > 0 ? read(output.get(), piece.data(), piece.size()) : -1;
    if (size == 0) break;
    status = on_output({piece.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))});
  }
  if (!status.ok()) kill(-pid, SIGKILL);
  int ended = 0;
  waitpid(pid, &ended, 0);
  if (!status.ok()) return status;
  std::string message = errors.Tail(kMaxErrorOutput);
  absl::RemoveExtraAsciiWhitespace(&message);
  std::ranges::replace(message, '\n', ' ');
  if (ended == 0 || (WIFEXITED(ended) && WEXITSTATUS(ended) == tolerated_code)) return message;
  return absl::UnknownError(message.empty() ? "the program was killed" : message);
}

bool IsInstalled(const std::string& program) {
  const char* path = std::getenv("PATH");
  const Strings directories = absl::StrSplit(path == nullptr ? "" : path, ':');
  return std::ranges::any_of(directories, [&program](const std::string& directory) {
    return access(absl::StrCat(directory, "/", program).c_str(), X_OK) == 0;
  });
}

}  // namespace stele
