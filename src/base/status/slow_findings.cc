#include "src/base/status/slow_findings.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace stele::status {
namespace {

constexpr std::int64_t kSlowSyncUs = 50'000;
constexpr std::int64_t kStalledSyncUs = 1'000'000;
constexpr std::int64_t kHungSyncUs = 30'000'000;
// After a request timeout, the member's clients get errors.
constexpr std::int64_t kFailingAfterUs = 7'000'000;
constexpr std::int64_t kSlowRoundTripUs = 50'000;
constexpr int kCpuWaitPercentMax = 50;
constexpr int kCpuUsePercentMax = 90;
constexpr char kHungDiskFix[] =
    "on its host, look for I/O errors with dmesg; if the disk does not recover, replace the member "
    "(recovery.md)";

std::string LatencyText(std::int64_t us) {
  return us < 1'000'000 ? absl::StrCat(us / 1000, " ms")
                        : absl::StrFormat("%.1f s", static_cast<double>(us) / 1e6);
}

std::optional<Finding> AboutDisk(const std::string& name, const stelepb::ReportResponse& report) {
  const stelepb::TimingReport& timings = report.timings();
  if (HasHungDisk(report) ||
      timings.wal_pending_us() >= std::max(kStalledSyncUs, 2 * timings.wal_sync_us())) {
    return Found(HasHungDisk(report) ? Kind("disk-hung") : Kind("slow-disk"), name,
                 absl::StrCat("the disk of ", name, " is stalled: a WAL sync has not returned for ",
                              LatencyText(timings.wal_pending_us())),
                 kHungDiskFix);
  }
  if (timings.wal_sync_us() < kSlowSyncUs) return std::nullopt;
  return Found("slow-disk", name,
               absl::StrCat("the disk of ", name, " is slow: a WAL sync takes ",
                            LatencyText(timings.wal_sync_us())),
               "on its host, look for other writers with iostat -x 1, or give it a faster disk");
}

std::optional<Finding> AboutApply(const std::string& name, const stelepb::TimingReport& timings) {
  if (timings.apply_stall_us() < kFailingAfterUs) return std::nullopt;
  return Found(
      "apply-stalled", name,
      absl::StrCat(name, " has applied no entry for ", LatencyText(timings.apply_stall_us()),
                   ", so its clients' requests fail"),
      "check the disk of its data directory, and look for a large delete in its log");
}

std::optional<Finding> AboutFlush(const std::string& name, const stelepb::TimingReport& timings) {
  if (timings.flush_stall_us() < kFailingAfterUs) return std::nullopt;
  return Found("disk-hung", name,
               absl::StrCat("a flush of the store of ", name, " has made no progress for ",
                            LatencyText(timings.flush_stall_us())),
               kHungDiskFix);
}

std::optional<Finding> AboutCpu(const std::string& name, const stelepb::TimingReport& timings) {
  const std::string start = absl::StrCat("the CPU of ", name, " is overloaded: a thread ");
  if (timings.cpu_wait_percent() >= kCpuWaitPercentMax) {
    return Found(
        "slow-cpu", name,
        absl::StrCat(start, "waits for a core ", timings.cpu_wait_percent(), "% of the time"),
        "on its host, look for other busy programs with top, or raise its CPU limit");
  }
  if (timings.cpu_use_percent() < kCpuUsePercentMax) return std::nullopt;
  return Found("slow-cpu", name,
               absl::StrCat(start, "is busy ", timings.cpu_use_percent(), "% of the time"),
               "find the busiest clients with stele top");
}

struct MeasuredLink {
  const MemberState* one;
  const MemberState* other;
  std::int64_t round_trip_us;

  bool is_slow() const { return round_trip_us >= kSlowRoundTripUs; }
  bool Touches(const MemberState& member) const { return one == &member || other == &member; }
};

// 0 if it is unknown.
std::int64_t RoundTripUs(const MemberState& from, const MemberState& to) {
  if (!from.report) return 0;
  for (const auto& trip : from.report->timings().round_trips()) {
    if (trip.member_id() == to.id) return trip.time_us();
  }
  return 0;
}

// Fastest first. A member that lacks CPU answers pings late, so its links say nothing.
std::vector<MeasuredLink> MeasuredLinks(const Survey& survey) {
  std::vector<MeasuredLink> links;
  std::vector<const MemberState*> earlier;
  for (const MemberState& member : survey.members) {
    if (member.report && AboutCpu("", member.report->timings())) continue;
    for (const MemberState* other : earlier) {
      const std::int64_t us = std::max(RoundTripUs(member, *other), RoundTripUs(*other, member));
      if (us > 0) links.push_back({other, &member, us});
    }
    earlier.push_back(&member);
  }
  std::ranges::stable_sort(links, {}, &MeasuredLink::round_trip_us);
  return links;
}

void AddNetworkFindings(const Survey& survey, std::vector<Finding>* findings) {
  const auto note = [findings](const std::string& where, const MeasuredLink& link) {
    findings->push_back(
        Found("slow-network", "",
              absl::StrCat("the network ", where, " is slow: a round trip takes ",
                           LatencyText(link.round_trip_us)),
              "unless the hosts are that far apart, check the route with ping or mtr"));
  };
  const std::vector<MeasuredLink> links = MeasuredLinks(survey);
  if (links.size() > 2 && links.front().is_slow()) {
    return note("between the members", links.front());
  }
  std::vector<MeasuredLink> unexplained = links;
  for (const MemberState& member : survey.members) {
    const auto is_own = [&member](const MeasuredLink& link) { return link.Touches(member); };
    if (std::ranges::count_if(links, is_own) < 2) continue;
    const MeasuredLink& fastest = *std::ranges::find_if(links, is_own);
    if (!fastest.is_slow()) continue;
    note("of " + NameOf(member), fastest);
    std::erase_if(unexplained, is_own);
  }
  for (const MeasuredLink& link : unexplained) {
    if (!link.is_slow()) continue;
    note(absl::StrCat("between ", NameOf(*link.one), " and ", NameOf(*link.other)), link);
  }
}

}  // namespace

bool HasHungDisk(const stelepb::ReportResponse& report) {
  const bool is_failing =
      report.leader() == 0 || !report.out_of_service().empty() || report.does_not_count();
  return report.timings().wal_pending_us() >= (is_failing ? kFailingAfterUs : kHungSyncUs);
}

std::vector<Finding> SlowFindings(const Survey& survey) {
  std::vector<Finding> findings;
  for (const MemberState& member : survey.members) {
    if (!member.report) continue;
    const std::string name = NameOf(member);
    const stelepb::TimingReport& timings = member.report->timings();
    if (const auto disk = AboutDisk(name, *member.report)) findings.push_back(*disk);
    if (const auto apply = AboutApply(name, timings)) findings.push_back(*apply);
    if (const auto flush = AboutFlush(name, timings)) findings.push_back(*flush);
    if (const auto cpu = AboutCpu(name, timings)) findings.push_back(*cpu);
    if (timings.write_delay_us() == 0) continue;
    findings.push_back(
        Found("slow-watchers", name,
              absl::StrCat(name, " delays writes by ", LatencyText(timings.write_delay_us()),
                           " so that its watchers can keep up"),
              "find the busiest clients with stele top and stele watchers"));
  }
  AddNetworkFindings(survey, &findings);
  return findings;
}

}  // namespace stele::status
