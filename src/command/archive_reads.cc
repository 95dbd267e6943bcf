#include "src/command/archive_reads.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>

#include "absl/time/clock.h"
#include "src/base/archive_wait.h"
#include "src/base/text/printable.h"
#include "src/client/boot_time.h"

namespace stele::client {
namespace {

// A member that is busy with other users' reads must not keep a script waiting for ever.
constexpr absl::Duration kArchiveWaitMax = absl::Hours(1);

template <class Ask>
auto AwaitArchive(Ask ask, absl::Time give_up = absl::InfiniteFuture()) {
  const absl::Duration began = client::BootTime();
  const client::TimeLimit limit(std::min(give_up - absl::Now(), kArchiveWaitMax));
  bool is_drawn = false;
  auto answer = ask();
  while (IsArchiveWait(answer.status()) && !limit.IsOver()) {
    const absl::Duration waited = client::BootTime() - began;
    if (waited > absl::Milliseconds(500) && isatty(STDERR_FILENO) == 1) {
      const std::string text(answer.status().message());
      std::fprintf(stderr, "\r\x1b[K%s", text::Printable(text).c_str());
      is_drawn = true;
    }
    absl::SleepFor(std::clamp(waited / 4, absl::Milliseconds(10), absl::Milliseconds(250)));
    answer = ask();
  }
  if (is_drawn) std::fputs("\r\x1b[K", stderr);
  return answer;
}

}  // namespace

absl::StatusOr<etcdserverpb::RangeResponse> RangeWithArchive(
    const Caller& caller, const etcdserverpb::RangeRequest& request) {
  absl::StatusOr<etcdserverpb::RangeResponse> live = caller.client->Range(request, caller.options);
  if (!absl::IsOutOfRange(live.status())) return live;
  absl::StatusOr<etcdserverpb::RangeResponse> past =
      AwaitArchive([&] { return RangeArchive(caller, request); });
  if (absl::IsUnimplemented(past.status())) return live;
  return past;
}

absl::StatusOr<stelepb::RevisionAtResponse> RevisionAtWithArchive(const Caller& caller,
                                                                  absl::Time time) {
  return AwaitArchive([&] { return RevisionAt(caller, time, /*uses_archive=*/true); });
}

absl::StatusOr<stelepb::HistoryResponse> HistoryWithArchive(const Caller& caller,
                                                            stelepb::HistoryRequest request,
                                                            absl::Time give_up) {
  request.set_use_archive(true);
  absl::StatusOr<stelepb::HistoryResponse> page =
      AwaitArchive([&] { return History(caller, request); }, give_up);
  const absl::Status status = page.status();
  if (!IsArchiveWait(status) && !IsArchiveReadError(status)) return page;
  request.set_use_archive(false);
  page = History(caller, request);
  if (!page.ok()) return page;
  page->set_archive_note(IsArchiveWait(status)
                             ? "The backup archive has older changes; add --since to wait for them."
                             : absl::StrCat("Warning: ", status.message()));
  return page;
}

}  // namespace stele::client
