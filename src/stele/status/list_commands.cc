// stele watchers and stele locks.
#include <unistd.h>

#include <cstdint>
#include <iostream>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/go_text.h"
#include "src/command/grants.h"
#include "src/command/listing.h"
#include "src/command/own_grants.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/point.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/list_json.h"
#include "src/stele/status/queues.h"

namespace stele::status {
namespace {

std::string WatchedKeys(const stelepb::WatcherInfo& watcher) {
  const std::string no_end(1, '\0');
  if (watcher.range_end().empty()) return watcher.key();
  if (watcher.range_end() == no_end) return watcher.key() <= no_end ? "*" : watcher.key() + " ...";
  if (watcher.range_end() == client::PrefixRangeEnd(watcher.key())) return watcher.key() + "*";
  return absl::StrCat(watcher.key(), " ... ", watcher.range_end());
}

class WatchersCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("limit", &limit_, "The most watchers to show for each member, up to 10000");
  }

  absl::Status Run(cli::Session& session, const client::Caller& /*caller*/,
                   const cli::Arguments& /*arguments*/) const {
    Surveyor surveyor = SurveyorOf(session);
    const Survey survey = surveyor.Run();
    if (survey.members.empty()) return cli::Failure(cli::kExitBadConnection, survey.error);
    stelepb::WatchersRequest request;
    request.set_limit(limit_);
    std::vector<text::Strings> rows = {{"MEMBER", "CLIENT", "USER", "BEHIND", "UNREAD", "KEYS"}};
    nlohmann::json json = nlohmann::json::array();
    for (const MemberState& member : survey.members) {
      if (!ServesClients(member)) continue;
      if (!member.report) {
        std::cerr << NameOf(member) << " does not answer, so its watchers are not shown.\n";
        continue;
      }
      STELE_TRY_ASSIGN(const auto listed, VisibleWatchers(surveyor.CallerOf(member), &request));
      for (const stelepb::WatcherInfo& watcher : listed.watchers()) {
        rows.push_back({NameOf(member), watcher.client(),
                        watcher.user().empty() ? "-" : watcher.user(),
                        absl::StrCat(watcher.revisions_behind()),
                        cli::FormatByteSize(static_cast<std::uint64_t>(watcher.unread_bytes())),
                        WatchedKeys(watcher)});
        json.push_back(WatcherJson(member, watcher));
      }
      if (listed.total() > listed.watchers_size()) {
        std::cerr << NameOf(member) << " has " << listed.total()
                  << " watchers; --limit shows more.\n";
      }
    }
    if (request.only_own()) std::cerr << "This shows only your own watchers.\n";
    return cli::PrintListing(session, rows, json);
  }

 private:
  std::int64_t limit_ = 1000;
};

// When the key entered its queue, and who put it there. Unknown with etcd.
stelepb::Change CreationOf(const client::Caller& caller, const mvccpb::KeyValue& kv) {
  stelepb::HistoryRequest request;
  request.set_key(kv.key());
  request.set_min_revision(kv.create_revision());
  request.set_max_revision(kv.create_revision());
  const absl::StatusOr<stelepb::HistoryResponse> history = client::History(caller, request);
  return history.ok() && !history->changes().empty() ? history->changes(0) : stelepb::Change();
}

class LocksCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("hosts", &shows_hosts_, "Add the column HOST; the default on a terminal");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() > 1) {
      return cli::Failure(cli::kExitBadArguments, "name one prefix at most");
    }
    STELE_TRY_ASSIGN(
        const Queues queues,
        FindQueues(caller, arguments.empty() ? std::nullopt : std::optional(arguments[0])));
    if (!queues.is_whole) std::cerr << cli::kOnlyReadableNote;
    constexpr std::size_t kValueBytesMax = 60;
    std::vector<text::Strings> rows = {
        {"NAME", "STATE", "LEASE", "SINCE", "USER", "VALUE", "HOST"}};
    nlohmann::json json = nlohmann::json::array();
    for (const Queue& queue : queues.all) {
      for (const mvccpb::KeyValue& kv : queue.keys) {
        const nlohmann::json& place = json.emplace_back(QueuePlaceJson(caller, queue, kv));
        const std::string user = place["user"];
        rows.push_back({queue.name, place["state"], place["lease"],
                        client::OutputTimeText(place["since_ms"]), user.empty() ? "-" : user,
                        kv.value().substr(0, kValueBytesMax), place["host"]});
      }
    }
    if (!shows_hosts_) {
      for (text::Strings& row : rows) row.pop_back();
    }
    return cli::PrintListing(session, rows, json);
  }

 private:
  bool shows_hosts_ = isatty(STDOUT_FILENO) != 0;  // scripts take the rest of a line for the value
};

}  // namespace

absl::StatusOr<stelepb::WatchersResponse> VisibleWatchers(const client::Caller& caller,
                                                          stelepb::WatchersRequest* request) {
  absl::StatusOr<stelepb::WatchersResponse> listed = client::Watchers(caller, *request);
  if (absl::IsPermissionDenied(listed.status()) && !request->only_own()) {
    request->set_only_own(true);
    listed = client::Watchers(caller, *request);
  }
  return listed.ok() ? listed : cli::WithRootAdvice(listed.status());
}

nlohmann::json WatcherJson(const MemberState& member, const stelepb::WatcherInfo& watcher) {
  return {{"member", NameOf(member)},
          {"client", watcher.client()},
          {"user", text::Printable(watcher.user())},
          {"revisions_behind", watcher.revisions_behind()},
          {"unread_bytes", watcher.unread_bytes()},
          {"keys", text::Printable(WatchedKeys(watcher))}};
}

nlohmann::json QueuePlaceJson(const client::Caller& caller, const Queue& queue,
                              const mvccpb::KeyValue& kv) {
  const char* const state = &kv != queue.keys.data() ? "waits"
                            : queue.is_election      ? "leads"
                                                     : "holds";
  const stelepb::Change creation = CreationOf(caller, kv);
  absl::string_view host = creation.message();
  if (!absl::ConsumePrefix(&host, kHostNote)) host = "";
  return {{"name", text::Printable(queue.name)},
          {"host", text::Printable(std::string(host))},
          {"state", state},
          {"lease", absl::StrCat(absl::Hex(kv.lease(), absl::kZeroPad16))},
          {"since_ms", creation.time_ms()},
          {"user", text::Printable(creation.user())},
          {"value", text::Printable(kv.value())}};
}

std::vector<cli::Command> ListCommands() {
  return {
      {"watchers", "", "Shows who watches which keys, and who is behind",
       "BEHIND counts revisions. UNREAD is what the client has not yet read from the stream.\n",
       cli::Prepare<WatchersCommand>},
      {"locks", "[prefix]", "Shows who holds each lock or leads each election, and who waits",
       "`stele lease revoke LEASE` takes a lock away from its holder.\n",
       cli::Prepare<LocksCommand>},
  };
}

}  // namespace stele::status
