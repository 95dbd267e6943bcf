#include "src/stele/fleet/console_calls.h"

#include <functional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/discovery/service.h"
#include "src/command/discovery/service_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/needed_grants.h"
#include "src/stele/fleet/readable_fleet.h"
#include "src/stele/service/commands.h"

namespace stele::console {
namespace {

constexpr std::size_t kEventsShown = 300;
// So long after a user has lost the permission, the page may still show logs.
constexpr absl::Duration kTicketReuse = absl::Seconds(20);

absl::Status WithAdviceToRead(const absl::Status& status) {
  return cli::WithGrantAdvice(status, {fleet::GrantToReadFleet()});
}

}  // namespace

Answer ReadFleet(const client::Caller& caller, Fields& fields) {
  std::string domain = fields.Text("domain");
  if (!fields.status().ok()) return fields.status();
  if (domain.empty()) domain = stele::kDefaultDomain;
  STELE_TRY(stele::ValidateDnsName(domain));
  const auto readable = fleet::ReadReadableFleet(caller, fleet::kRoot);
  if (!readable.ok()) return WithAdviceToRead(readable.status());
  Answer services = service::HealthJson(caller, domain);
  if (!services.ok() && !absl::IsPermissionDenied(services.status())) return services;
  Answer rollouts = fleet::RolloutsJson(caller);
  if (!rollouts.ok()) return rollouts;
  return Json{{"jobs", fleet::JobsJson(*readable, absl::Now())},
              {"hosts", fleet::HostsJson(*readable)},
              {"services", services.value_or(Json::array())},
              {"rollouts", *std::move(rollouts)},
              {"warnings", readable->warnings},
              {"is_partial", !readable->is_whole()}};
}

Answer ReadFleetLists(const client::Caller& caller, Fields& /*fields*/) {
  const auto readable = fleet::ReadReadableFleet(caller, fleet::kRoot);
  if (!readable.ok()) return WithAdviceToRead(readable.status());
  return Json{{"jobs", fleet::JobsJson(*readable, absl::Now())},
              {"releases", fleet::ReleasesJson(*readable)},
              {"volumes", fleet::VolumesJson(*readable)},
              {"domains", fleet::DomainsJson(*readable, absl::Now())},
              {"images", fleet::ImagesJson(*readable)},
              {"is_partial", !readable->is_whole()}};
}

Answer ReadFleetEvents(const client::Caller& caller, Fields& fields) {
  const std::string job = fields.Text("job");
  if (!fields.status().ok()) return fields.status();
  const auto readable = fleet::ReadReadableFleet(caller, fleet::kRoot);
  if (!readable.ok()) return WithAdviceToRead(readable.status());
  Answer events =
      fleet::EventsJson(caller, *readable, absl::Now() - absl::Hours(24), job, kEventsShown);
  if (absl::IsUnimplemented(events.status())) {
    return absl::UnimplementedError(
        "this store keeps no history of changes; `stele fleet events --follow` prints new events");
  }
  if (!events.ok()) return events;
  return Json{{"is_cut", events->size() == kEventsShown},
              {"events", *std::move(events)},
              {"is_partial", !readable->is_whole()}};
}

absl::StatusOr<std::shared_ptr<const fleet::Ticket>> FleetLogs::TicketFor(const std::string& job) {
  const std::lock_guard lock(mutex_);
  if (job == job_ && client::BootTime() < taken_at_ + kTicketReuse) return ticket_;
  absl::StatusOr<fleet::Ticket> ticket =
      fleet::WriteTicket(*caller_.client, std::bind_front(fleet::LogTicketKey, job), "");
  if (absl::IsPermissionDenied(ticket.status())) {
    const std::string prefix = absl::StrCat(fleet::kLogTicketsPrefix, job, "/");
    return cli::WithGrantAdvice(
        absl::PermissionDeniedError("reading these logs needs permission to write the prefix " +
                                    prefix),
        {cli::KeyGrant::ReadWrite(prefix)});
  }
  if (!ticket.ok()) return ticket.status();
  job_ = job;
  taken_at_ = client::BootTime();
  return ticket_ = std::make_shared<fleet::Ticket>(*std::move(ticket));
}

Answer FleetLogs::Read(Fields& fields) {
  const std::string job = fields.Text("job");
  if (!fields.status().ok()) return fields.status();
  const absl::StatusOr<stele::Changes> snapshot =
      stele::ReadSnapshot(*caller_.client, fleet::kRoot);
  if (!snapshot.ok()) return WithAdviceToRead(snapshot.status());
  fleet::FleetState state;
  state.Apply(*snapshot);
  Json answer = {{"jobs", Json::array()}, {"logs", Json::array()}, {"instances", 0}};
  for (const auto& [name, stored] : state.jobs) answer["jobs"].push_back(name);
  if (!state.jobs.contains(job)) return answer;
  STELE_TRY_ASSIGN(const auto ticket, TicketFor(job));
  answer.update(fleet::LogsJson(session_, ticket->secret, state, job));
  return answer;
}

AddedCalls FleetCalls(const cli::Session& session, const client::Caller& caller) {
  return {{"fleet", std::bind_front(ReadFleet, caller)},
          {"fleet-lists", std::bind_front(ReadFleetLists, caller)},
          {"fleet-events", std::bind_front(ReadFleetEvents, caller)},
          {"fleet-logs",
           std::bind_front(&FleetLogs::Read, std::make_shared<FleetLogs>(session, caller))}};
}

}  // namespace stele::console
