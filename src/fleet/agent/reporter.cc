#include "src/fleet/agent/reporter.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/command/discovery/service.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kReportPause = absl::Milliseconds(20);
constexpr absl::Duration kReportRetry = absl::Milliseconds(300);

bool IsReady(const std::optional<InstanceStatus>& status) {
  return status && status->state == InstanceStatus::State::kReady;
}

// The first port that other hosts can reach; or else the instance's own address, if it has one.
std::string ServiceRecordOf(const std::vector<Port>& ports, const std::string& host_address,
                            const std::string& own_address) {
  const auto published = std::ranges::find_if(ports, [](const Port& port) {
    return port.host != 0 && !port.address.starts_with("127.") && port.address != "::1";
  });
  if (published != ports.end()) {
    return ServiceValue(published->address.empty() ? host_address : published->address,
                        published->host);
  }
  if (own_address.empty()) return ServiceValue(host_address, 0);
  return ServiceValue(own_address, ports.empty() ? 0 : ports.front().container);
}

}  // namespace

Reporter::Reporter(Store& store, Machine& machine, const Host& host, std::string domain)
    : store_(store),
      machine_(machine),
      host_(host.name),
      address_(host.address),
      domain_(std::move(domain)) {}

void Reporter::Set(const Assignment& assignment, const InstanceStatus& status) {
  Report& report = reports_[assignment.id];
  report.job = assignment.job;
  report.address = assignment.address;
  report.wanted = status;
}

void Reporter::Forget(const std::string& instance) {
  const auto report = reports_.find(instance);
  if (report != reports_.end()) report->second.wanted.reset();
}

bool Reporter::HasReportsToDelete() const {
  return std::ranges::any_of(reports_, [](const auto& each) { return !each.second.wanted; });
}

bool Reporter::MayBeInDiscovery(const std::string& instance) const {
  const auto report = reports_.find(instance);
  return report != reports_.end() &&
         (!report->second.is_written_known || IsReady(report->second.written));
}

void Reporter::Observe(const Changes& changes) {
  if (changes.is_snapshot) watched_revision_ = 0;
  const std::string key = ReportKey(host_);
  for (const Entry& entry : changes.entries) {
    if (entry.key == key) watched_revision_ = entry.value ? entry.mod_revision : 0;
  }
  if (!changes.is_snapshot || watched_revision_ == written_revision_) return;
  // The store may have been restored to before the last report.
  for (auto& [instance, report] : reports_) report.is_written_known = false;
}

void Reporter::Step(Tick& tick, int64_t lease) {
  if (lease == 0 || !tick.Reached(send_at_)) return;
  if (std::exchange(lease_, lease) != lease) {
    written_revision_ = 0;
    for (auto& [instance, report] : reports_) report.is_written_known = false;
  }
  const std::string key = ReportKey(host_);
  Transaction transaction = {{{HostKey(host_), Guard::Field::kLease, lease},
                              {key, Guard::Field::kModRevision,
                               written_revision_ != 0 ? written_revision_ : watched_revision_}},
                             {{key, "", lease}}};
  Batch batch;
  for (auto& [instance, report] : reports_) {
    if (report.is_written_known && report.written == report.wanted) continue;
    Transaction writes = WritesOf(instance, report);
    if (!transaction.HasRoomFor(writes)) break;
    transaction.Append(std::move(writes));
    batch[instance] = report.wanted;
    report.is_written_known = false;
  }
  if (batch.empty()) return;
  send_at_ = kNever;
  store_.Commit(std::move(transaction),
                [this, batch = std::move(batch)](const absl::StatusOr<Outcome>& outcome) {
                  Finish(batch, outcome);
                });
}

Transaction Reporter::WritesOf(const std::string& instance, const Report& report) const {
  Write status = {StatusKey(host_, instance), std::nullopt, lease_};
  Write service = {ServiceKey(domain_, report.job, instance), std::nullopt, lease_};
  if (report.wanted) status.value = Encode(*report.wanted);
  if (IsReady(report.wanted)) {
    service.value = ServiceRecordOf(report.wanted->ports, address_, report.address);
  }
  return {{}, {std::move(status), std::move(service)}};
}

void Reporter::Finish(const Batch& batch, const absl::StatusOr<Outcome>& outcome) {
  const bool succeeded = outcome.ok() && outcome->succeeded;
  send_at_ = machine_.Now().uptime + (succeeded ? kReportPause : kReportRetry);
  written_revision_ = succeeded ? outcome->revision : 0;
  if (!std::exchange(is_refused_, !outcome.ok()) && is_refused_) {
    machine_.Warn(absl::StrCat("cannot report on instances: ", outcome.status().message()));
  }
  if (!succeeded) return;
  for (const auto& [instance, status] : batch) {
    Report& report = reports_.at(instance);
    report.written = status;
    report.is_written_known = true;
    if (!report.wanted && !status) reports_.erase(instance);
  }
}

}  // namespace stele::fleet
