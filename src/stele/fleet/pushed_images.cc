#include "src/stele/fleet/pushed_images.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/transfer/agent_client.h"

namespace stele::fleet {
namespace {

absl::StatusOr<bool> DiffersOn(cli::Session& session, const FleetState& state, const Job& job,
                               const Host& host) {
  STELE_TRY_ASSIGN(const auto ticket,
                   TakeTicket(session, job.name, LogTicketKey, "", "checking an image"));
  STELE_TRY_ASSIGN(const auto agent,
                   AgentClient::For(UrlOfAgent(state, host.name), session.flags(), ticket.secret));
  PrintStep(absl::StrCat(job.name, ": pulling ", job.current.spec.container.image));
  agent->DetectDeadHost();
  STELE_TRY_ASSIGN(const std::string answer, agent->Call({.path = "/v1/image?job=" + job.name,
                                                          .silence = kLongAgentSilence}));
  return absl::StripAsciiWhitespace(answer) != job.current.images.at(host.arch);
}

}  // namespace

absl::StatusOr<bool> HasPushedImage(cli::Session& session, const FleetState& state,
                                    const Job& job) {
  if (job.current.spec.container.pull != ContainerSpec::Pull::kAlways ||
      job.current.images.empty()) {
    return false;
  }
  const Host* chosen = nullptr;
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host || !job.current.images.contains(stored.host->arch)) continue;
    const Host& host = *stored.host;
    const auto is_there = [&](const auto& each) {
      return each.first.second == host.name && JobOfInstance(each.first.first) == job.name;
    };
    if (chosen == nullptr || std::ranges::any_of(state.instances, is_there)) chosen = &host;
  }
  const absl::StatusOr<bool> differs = chosen == nullptr ? absl::UnavailableError("no host is up")
                                                         : DiffersOn(session, state, job, *chosen);
  if (differs.ok()) return *differs;
  const absl::Status failure = cli::Failure(
      cli::kExitError,
      Printable(absl::StrCat("cannot check whether ", job.current.spec.container.image,
                             " was pushed again (", differs.status().message(), "), so ", job.name,
                             " keeps its image; `stele fleet restart ", job.name, "` pulls it")));
  return NameGrants(session, failure,
                    {cli::KeyGrant::ReadWrite(absl::StrCat(kLogTicketsPrefix, job.name, "/"))});
}

}  // namespace stele::fleet
