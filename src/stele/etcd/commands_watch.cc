// watch.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <list>
#include <memory>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/client/watcher.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/grants.h"
#include "src/stele/etcd/kv_requests.h"
#include "src/stele/etcd/txn_text.h"
#include "src/stele/etcd/watch_runner.h"

namespace stele::cli {
namespace {

struct WatchFlags {
  bool interactive = false;
  bool prefix = false;
  bool prev_kv = false;
  bool progress_notify = false;
  int64_t revision = 0;

  void Register(FlagSet& flags) {
    flags.Add("interactive", &interactive, "Read `watch` commands from standard input");
    flags.Shorthand('i');
    flags.Add("prefix", &prefix, "All keys with the given prefix");
    flags.Add("prev-kv", &prev_kv, "Also print the key-value pair before each event");
    flags.Add("progress-notify", &progress_notify, "Print periodic progress notifications");
    flags.Add("rev", &revision, "Start with the events of this revision; 0 means from now on");
  }
};

// What one watch line or command line asks for.
struct WatchOrder {
  etcdserverpb::WatchCreateRequest request;
  std::vector<std::string> program;
};

std::string FromEnvironment(const char* name) {
  for (const char* prefix : {"STELE_WATCH_", "ETCDCTL_WATCH_"}) {
    const char* value = std::getenv(absl::StrCat(prefix, name).c_str());
    if (value != nullptr) return value;
  }
  return "";
}

absl::StatusOr<WatchOrder> BuildOrder(const WatchFlags& flags, const FlagSet& set,
                                      Arguments arguments) {
  WatchOrder order;
  if (const auto dash = set.arguments_before_dash(); dash.has_value()) {
    const auto split = arguments.begin() + static_cast<std::ptrdiff_t>(*dash);
    order.program.assign(split, arguments.end());
    arguments.erase(split, arguments.end());
  }
  if (arguments.empty()) {
    // Scripts may name what they watch in the environment.
    const std::string key = FromEnvironment("KEY");
    if (key.empty()) return Failure(kExitBadArguments, "bad number of arguments");
    arguments.push_back(key);
    const std::string range_end = FromEnvironment("RANGE_END");
    if (!range_end.empty()) arguments.push_back(range_end);
  }
  if (flags.prefix && arguments.size() > 1) {
    return Failure(kExitBadArguments, "`range_end` and `--prefix` are mutually exclusive");
  }
  KeyRange range{arguments[0], arguments.size() > 1 ? arguments[1] : ""};
  if (flags.prefix) range = KeyRange::Prefix(arguments[0]);
  order.request.set_key(range.key);
  order.request.set_range_end(range.end);
  order.request.set_start_revision(flags.revision);
  order.request.set_prev_kv(flags.prev_kv);
  order.request.set_progress_notify(flags.progress_notify);
  return order;
}

// Watches that were asked for line by line, each in a thread of its own.
class InteractiveWatches {
 public:
  // `program` runs for the watches whose line names none.
  InteractiveWatches(const Session& session, const client::Client& client, Arguments program)
      : session_(session), client_(client), program_(std::move(program)) {}
  InteractiveWatches(const InteractiveWatches&) = delete;
  InteractiveWatches& operator=(const InteractiveWatches&) = delete;

  ~InteractiveWatches() {
    for (Running& running : running_) running.watcher.Cancel();
    for (Running& running : running_) running.thread.join();
  }

  // Answers what is wrong with the line, if anything.
  std::string Start(const std::string& line) {
    const absl::StatusOr<std::vector<std::string>> split = SplitWords(line);
    if (!split.ok()) return std::string(split.status().message());
    const std::vector<std::string>& words = *split;
    if (words.empty()) return "";
    if (words[0] != "watch") {
      return absl::StrCat("Invalid command ", words[0], " (only support watch)");
    }
    WatchFlags flags;
    FlagSet set;
    flags.Register(set);
    auto arguments = set.Parse({words.begin() + 1, words.end()});
    if (!arguments.ok() || (arguments->empty() && FromEnvironment("KEY").empty())) {
      return absl::StrCat("Invalid command ", line, " (command type or key is not provided)");
    }
    auto order = BuildOrder(flags, set, *arguments);
    if (!order.ok()) {
      return absl::StrCat("Invalid command ", line, " (", std::string(order.status().message()),
                          ")");
    }
    if (order->program.empty()) order->program = program_;
    Running& running = running_.emplace_back(client_, order->request);
    running.thread = std::thread([this, &running, program = order->program] {
      const absl::Status end = RunWatch(session_, running.watcher, program, output_);
      if (ExitCodeOf(end) != kExitError || running.watcher.cancelled()) return;
      // A program that failed has been reported. It ends all of them, so that whoever looks after
      // this process learns of it.
      if (end.message().empty()) _exit(kExitError);
      std::fprintf(stderr, "Error: %s\n", std::string(end.message()).c_str());
    });
    return "";
  }

 private:
  struct Running {
    Running(const client::Client& client, const etcdserverpb::WatchCreateRequest& request)
        : watcher(client, request) {}
    client::Watcher watcher;
    std::thread thread;
  };

  const Session& session_;
  const client::Client& client_;
  const Arguments program_;
  absl::Mutex output_;
  std::list<Running> running_;
};

absl::Status RunInteractive(const Session& session, const client::Client& client,
                            Arguments program) {
  InteractiveWatches watches(session, client, std::move(program));
  std::string line;
  while (std::getline(std::cin, line)) {
    const std::string problem = watches.Start(line);
    if (!problem.empty()) std::fprintf(stderr, "%s\n", problem.c_str());
  }
  return Failure(kExitInvalidInput, "Error reading watch request line: EOF");
}

Runner PrepareWatch(FlagSet& set) {
  auto flags = std::make_shared<WatchFlags>();
  flags->Register(set);
  return [flags, &set](Session& session, const Arguments& arguments) -> absl::Status {
    if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
    auto client = session.client();
    if (!client.ok()) return client.status();
    if (flags->interactive) {
      const auto dash =
          static_cast<std::ptrdiff_t>(set.arguments_before_dash().value_or(arguments.size()));
      return RunInteractive(session, **client, {arguments.begin() + dash, arguments.end()});
    }
    auto order = BuildOrder(*flags, set, arguments);
    if (!order.ok()) return order.status();
    client::Watcher watcher(**client, order->request);
    absl::Mutex output;
    absl::Status end = RunWatch(session, watcher, order->program, output);
    // A script gets exactly what etcdctl prints.
    if (ExitCodeOf(end) != kExitInterrupted || isatty(STDERR_FILENO) != 1) return end;
    const KeyGrant read = {KeyGrant::Access::kRead,
                           {order->request.key(), order->request.range_end()}};
    const absl::Status advised =
        WithMissingGrants(absl::PermissionDeniedError(end.message()), {*client}, {read});
    return Failure(kExitInterrupted, std::string(advised.message()));
  };
}

}  // namespace

std::vector<Command> WatchCommands() {
  return {
      {"watch", "<key> [range_end] [-- program arguments...]", "Prints changes as they happen",
       "  stele watch greeting                     from now on\n"
       "  stele watch --prefix jobs/ --rev=1200    also the events since revision 1200\n"
       "  stele watch config -- ./reload           runs a program for every event, with\n"
       "                                           ETCD_WATCH_KEY and so on in its environment\n"
       "  stele watch -i                           reads watch commands from standard input\n\n"
       "If its member fails, a watch resumes on another member.\n",
       PrepareWatch}};
}

}  // namespace stele::cli
