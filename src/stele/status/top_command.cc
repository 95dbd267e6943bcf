// stele top.
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "src/base/status/verdict.h"
#include "src/base/text/json_fields.h"
#include "src/base/text/time_text.h"
#include "src/command/listing.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/status/activity.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/quota_use.h"
#include "src/stele/status/status_text.h"
#include "src/stele/status/survey.h"

namespace stele::status {
namespace {

using Rows = google::protobuf::RepeatedPtrField<stelepb::ActivityRow>;

std::string Milliseconds(std::int64_t microseconds) {
  return absl::StrFormat("%.1f ms", static_cast<double>(microseconds) / 1000);
}

std::string Rate(double per_second) {
  return absl::StrFormat("%.*f", per_second < 10 ? 1 : 0, per_second);
}

// Three tables and their headings share the terminal's height.
int RowsPerTable(int quota_lines) {
  constexpr int kOtherLines = 9;
  constexpr int kRowsWithoutTerminal = 10;
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0) {
    return kRowsWithoutTerminal;
  }
  return std::max(1, (size.ws_row - kOtherLines - quota_lines) / 3);
}

std::string Screen(const Verdict& verdict, const stelepb::ActivityResponse& activity,
                   const std::vector<stelepb::QuotaUse>& quotas) {
  const int quota_lines = quotas.empty() ? 0 : static_cast<int>(quotas.size()) + 2;
  constexpr std::size_t kNameBytesMax = 48;
  std::vector<text::Strings> lines;
  const auto add_table = [&lines, most = RowsPerTable(quota_lines)](const char* title,
                                                                    const Rows& rows) {
    lines.insert(lines.end(), {{}, {title, "PER SECOND", "P50", "P99"}});
    for (int i = 0; i < std::min(rows.size(), most); ++i) {
      lines.push_back({rows[i].name().substr(0, kNameBytesMax), Rate(rows[i].per_second()),
                       Milliseconds(rows[i].p50_us()), Milliseconds(rows[i].p99_us())});
    }
  };
  add_table("METHOD", activity.methods());
  add_table("PREFIX", activity.prefixes());
  add_table("CLIENT", activity.clients());
  const stelepb::ActivityRow& total = activity.total();
  return absl::StrCat(absl::FormatTime(cli::OutputIsTerminal() ? "%H:%M:%S%Ez  " : "%H:%M:%S  ",
                                       absl::Now(), text::LocalZone()),
                      verdict.headline, "\n", Rate(total.per_second()),
                      " requests per second, p50 ", Milliseconds(total.p50_us()), ", p99 ",
                      Milliseconds(total.p99_us()), "\n", text::Columns(lines),
                      quotas.empty() ? "" : "\n" + QuotaTable(quotas));
}

class TopCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.AddDuration("interval", &interval_, "Time between updates, from 0.2s to 5s");
    flags.Add("count", &count_, "Stop after this many updates; without a terminal, 1");
    flags.Shorthand('n');
  }

  absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                   const cli::Arguments& /*arguments*/) const {
    if (interval_ < absl::Milliseconds(200) || interval_ > absl::Seconds(5)) {
      return cli::Failure(cli::kExitBadArguments, "top takes an --interval from 0.2s to 5s");
    }
    const bool is_json = session.format() == cli::Format::kJson;
    const bool redraws = ::isatty(STDOUT_FILENO) != 0 && !is_json;
    const std::int64_t count = count_ > 0 ? count_ : redraws ? INT64_MAX : 1;
    Surveyor surveyor = SurveyorOf(session);
    // The first round only starts the sampling.
    for (std::int64_t round = 0;; ++round) {
      const Survey survey = surveyor.Run();
      const absl::StatusOr<stelepb::ActivityResponse> activity = ClusterActivity(surveyor, survey);
      if (round == 0 && survey.members.empty()) {
        return cli::Failure(cli::kExitBadConnection, survey.error);
      }
      if (round == 0 && !activity.ok()) return activity.status();
      const stelepb::ActivityResponse shown = activity.value_or(stelepb::ActivityResponse());
      if (round > 0 && is_json) {
        cli::Session::Write(text::JsonText(ActivityJson(shown)) + "\n");
      } else if (round > 0 || redraws) {
        const std::string screen =
            Screen(Judge(survey, absl::Now()), shown,
                   ClusterQuotas(surveyor, survey).value_or(std::vector<stelepb::QuotaUse>()));
        if (redraws) cli::WriteRaw("\x1b[H\x1b[2J");
        cli::WriteText(stdout, screen, StatusColour);
      }
      if (round == count) return absl::OkStatus();
      absl::SleepFor(interval_);
    }
  }

 private:
  absl::Duration interval_ = absl::Seconds(1);
  std::int64_t count_ = 0;
};

}  // namespace

std::vector<cli::Command> TopCommands() {
  return {{"top", "", "Shows live request rates, latency, and the busiest prefixes and clients",
           "The figures are estimates from a sample of the last three seconds. Messages of watch\n"
           "and keep-alive streams are not counted. Ctrl-C ends it.\n",
           cli::Prepare<TopCommand>}};
}

}  // namespace stele::status
