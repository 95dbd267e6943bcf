#include "src/fleet/images/image_chores.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kCopyInterval = absl::Seconds(5);
constexpr absl::Duration kCopyRetry = absl::Minutes(2);
constexpr absl::Duration kImageSweepInterval = absl::Minutes(10);
constexpr absl::Duration kImageCheckInterval = absl::Hours(24);

struct CopyOrder {
  std::string id;
  std::string name;
  std::string host;
  std::string url;
};

using Retries = std::map<std::pair<std::string, std::string>, Uptime>;  // by ID and host

std::optional<CopyOrder> NextCopy(const FleetState& state, const Retries& retries) {
  for (const auto& [id, image] : NeededImages(state)) {
    for (const std::string& host :
         image.holders.empty() ? Strings() : HostsForCopy(state, id, image.arch)) {
      if (!retries.contains({id, host})) {
        return CopyOrder{id, image.name, host, UrlOfAgent(state, host)};
      }
    }
  }
  return std::nullopt;
}

absl::Status OrderCopy(const TransferContext& context, const CopyOrder& order) {
  STELE_TRY_ASSIGN(const Ticket ticket, WriteTicket(context.client, ImageTicketKey, ""));
  STELE_TRY_ASSIGN(const auto agent,
                   AgentClient::For(order.url, context.connection, ticket.secret));
  agent->DetectDeadHost();
  return agent->RunTransfer([](FrameKind, const std::string&) { return absl::OkStatus(); },
                            "/v1/images/provide?id=" + order.id);
}

// None unless the agent follows this store. One that is empty or foreign needs no image.
std::optional<FleetState> ReadUses(const TransferContext& context) {
  FleetState state;
  for (const char* prefix : {kImageNamesPrefix, kReleasesPrefix, kJobsPrefix}) {
    absl::StatusOr<Changes> records = ReadSnapshot(context.client, prefix);
    if (!records.ok()) return std::nullopt;
    records->is_snapshot = false;
    if (!state.Apply(*records).empty()) return std::nullopt;
  }
  bool is_followed = false;
  context.WithAgent([&](Agent& agent) {
    is_followed = agent.FollowedView() != nullptr && agent.IsHealthy();
    if (is_followed) state.instances = agent.FollowedView()->instances;
  });
  return is_followed ? std::optional(std::move(state)) : std::nullopt;
}

}  // namespace

void KeepImagesCopied(const TransferContext& context) {
  for (Retries retries;;) {
    std::erase_if(retries, [](const auto& each) { return each.second <= client::BootTime(); });
    std::optional<CopyOrder> order;
    context.WithAgent([&](Agent& agent) {
      if (agent.SchedulerView() != nullptr) order = NextCopy(*agent.SchedulerView(), retries);
    });
    if (!order) {
      absl::SleepFor(kCopyInterval);
      continue;
    }
    const absl::Status status = OrderCopy(context, *order);
    const std::string what =
        absl::StrCat("image ", order->name, " (", ShortId(order->id), ") to ", order->host);
    if (status.ok()) context.info("copied " + what);
    if (!status.ok()) context.warn(absl::StrCat("cannot copy ", what, ": ", status.message()));
    retries[{order->id, order->host}] = client::BootTime() + kCopyRetry;
    absl::SleepFor(absl::Milliseconds(300));  // until that host's record shows it
  }
}

void KeepImagesTidy(const TransferContext& context, ImageHolder& holder, absl::Duration keep) {
  holder.Survey(/*reads=*/false);
  for (Uptime check_at;;) {
    absl::SleepFor(kImageSweepInterval);
    if (holder.IsEmpty()) continue;
    const bool reads = client::BootTime() >= check_at;
    if (reads) check_at = client::BootTime() + kImageCheckInterval;
    holder.Survey(reads);
    if (const std::optional<FleetState> uses = ReadUses(context)) {
      holder.Sweep(NeededImages(*uses), keep);
    }
  }
}

}  // namespace stele::fleet
