#include "src/fleet/engine/docker_engine.h"

#include <ctime>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kPullSilence = absl::Minutes(10);

absl::Status Explained(const absl::Status& status, const std::string& what) {
  if (status.ok() || absl::IsUnavailable(status)) return status;
  return {status.code(), absl::StrCat(what, ": ", status.message())};
}

absl::Status UnlessAbsent(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Time BootedAt() {
  timespec uptime = {};
  clock_gettime(CLOCK_BOOTTIME, &uptime);
  return absl::Now() - absl::DurationFromTimespec(uptime);
}

// Without a tag, the API would pull all of them.
std::string WithTag(const std::string& image) {
  const bool has_tag = image.find_first_of(":@", image.rfind('/') + 1) != std::string::npos;
  return has_tag ? image : image + ":latest";
}

}  // namespace

DockerEngine::DockerEngine(std::string socket, ContainerDefaults defaults)
    : api_(std::move(socket)), defaults_(std::move(defaults)) {}

// With the host's name, so that agents which share an engine cannot touch each other's containers.
std::string DockerEngine::NameOf(const std::string& instance) const {
  return absl::StrCat(instance, ".", defaults_.host);
}

std::string DockerEngine::PathOf(const std::string& instance) const {
  return "/containers/" + UrlEscaped(NameOf(instance));
}

absl::StatusOr<std::vector<Container>> DockerEngine::List() const { return ListWith({}); }

absl::StatusOr<std::vector<Container>> DockerEngine::ListWith(const Words& labels) const {
  Json filters = {{"label", labels}};
  filters["label"].push_back(absl::StrCat(kHostLabel, "=", defaults_.host));
  const absl::StatusOr<Json> entries =
      api_.Call({.url = "/containers/json?all=1&filters=" + UrlEscaped(JsonText(filters))});
  if (!entries.ok()) return Explained(entries.status(), "cannot list containers");
  if (!entries->is_array())
    return absl::UnknownError(api_.socket() + " does not serve the Docker API");
  std::vector<Container> containers;
  for (const Json& entry : *entries) {
    std::optional<Container> container = ContainerOf(entry);
    if (!container) continue;
    if (container->state == Container::State::kExited) {
      const absl::StatusOr<Json> details =
          api_.Call({.url = PathOf(container->instance) + "/json"});
      if (absl::IsNotFound(details.status())) continue;
      if (!details.ok()) return Explained(details.status(), "cannot inspect a container");
      container->exit_code = ExitCodeOf(*details, BootedAt());
    }
    containers.push_back(*std::move(container));
  }
  return containers;
}

absl::Status DockerEngine::Pull(const ContainerSpec& spec) const {
  const std::string what = "cannot pull " + spec.image;
  if (spec.pull != ContainerSpec::Pull::kAlways) {
    absl::Status present = api_.Call({.url = "/images/" + spec.image + "/json"}).status();
    if (present.ok() || absl::IsUnavailable(present)) return present;
    if (spec.pull == ContainerSpec::Pull::kNever) {
      return absl::NotFoundError(spec.image + " is not on the host, and its pull policy is never");
    }
  }
  // The response is a line of JSON for each step, and an error is the last one.
  std::string tail;
  const auto keep_tail = [&tail](std::string_view data) {
    constexpr size_t kKept = 16 << 10;
    tail.append(data);
    if (tail.size() > 2 * kKept) tail.erase(0, kKept);
    return true;
  };
  const absl::Status called =
      api_.Call({.method = "POST",
                 .url = "/images/create?fromImage=" + UrlEscaped(WithTag(spec.image)),
                 .silence = kPullSilence,
                 .on_data = keep_tail})
          .status();
  if (!called.ok()) return Explained(called, what);
  absl::StripTrailingAsciiWhitespace(&tail);
  const Json last = Json::parse(tail.substr(tail.rfind('\n') + 1), nullptr, false);
  const std::string error = PullErrorOf(last);
  return error.empty() ? absl::OkStatus() : Explained(absl::UnknownError(error), what);
}

absl::Status DockerEngine::Create(const Assignment& assignment) const {
  absl::StatusOr<Json> image = Json();
  if (assignment.container.exclusive) {
    image = api_.Call({.url = "/images/" + assignment.container.image + "/json"});
    if (!image.ok()) return image.status();
  }
  return api_
      .Call({.method = "POST",
             .url = "/containers/create?name=" + UrlEscaped(NameOf(assignment.id)),
             .json = JsonText(CreateBody(assignment, defaults_, *image))})
      .status();
}

absl::StatusOr<Container> DockerEngine::Run(const Assignment& assignment) const {
  ForgetOverdueCommand(assignment.id);
  const HttpCall start = {.method = "POST", .url = PathOf(assignment.id) + "/start"};
  absl::Status started = api_.Call(start).status();
  if (absl::IsNotFound(started)) {
    const absl::Status created = Create(assignment);
    if (!created.ok()) return Explained(created, "cannot create the container");
    started = api_.Call(start).status();
  }
  if (!started.ok()) {
    // The next attempt gets a new container, with other ports.
    if (!absl::IsUnavailable(started)) Remove(assignment.id, absl::ZeroDuration()).IgnoreError();
    return Explained(started, "cannot start the container");
  }
  absl::StatusOr<std::vector<Container>> listed =
      ListWith({absl::StrCat(kInstanceLabel, "=", assignment.id)});
  if (!listed.ok()) return absl::UnavailableError(listed.status().message());
  if (listed->empty()) return absl::UnknownError("its container was removed");
  return std::move(listed->front());
}

absl::Status DockerEngine::Stop(const std::string& instance, absl::Duration grace) const {
  ForgetOverdueCommand(instance);
  const int64_t seconds = absl::ToInt64Seconds(absl::Ceil(grace, absl::Seconds(1)));
  return UnlessAbsent(api_.Call({.method = "POST",
                                 .url = absl::StrCat(PathOf(instance), "/stop?t=", seconds),
                                 .timeout = grace + DockerApi::kCallTimeout})
                          .status());
}

absl::Status DockerEngine::Remove(const std::string& instance, absl::Duration grace) const {
  absl::Status stopped = Stop(instance, grace);
  if (absl::IsUnavailable(stopped)) return stopped;
  // Volumes are kept: they may hold the only copy of something.
  const absl::Status removed =
      api_.Call({.method = "DELETE", .url = PathOf(instance) + "?force=1"}).status();
  return Explained(UnlessAbsent(removed), "cannot remove the container");
}

absl::Status DockerEngine::CheckNoOverdueCommand(const std::string& instance) const {
  std::unique_lock lock(mutex_);
  const auto found = overdue_commands_.find(instance);
  if (found == overdue_commands_.end()) return absl::OkStatus();
  const std::string path = found->second;
  lock.unlock();
  const absl::StatusOr<Json> state = api_.Call({.url = path + "/json"});
  if (absl::IsUnavailable(state.status())) return state.status();
  if (state.ok() && MemberAt(*state, "/Running") == true) {
    return absl::DeadlineExceededError("the command has timed out, and is still running");
  }
  ForgetOverdueCommand(instance);
  return absl::OkStatus();
}

void DockerEngine::ForgetOverdueCommand(const std::string& instance) const {
  const std::scoped_lock lock(mutex_);
  overdue_commands_.erase(instance);
}

absl::Status DockerEngine::Exec(const std::string& instance, const Words& command,
                                absl::Duration timeout) const {
  if (absl::Status idle = CheckNoOverdueCommand(instance); !idle.ok()) return idle;
  const Json request = {{"Cmd", command}, {"AttachStdout", true}, {"AttachStderr", true}};
  const absl::StatusOr<Json> created =
      api_.Call({.method = "POST", .url = PathOf(instance) + "/exec", .json = JsonText(request)});
  if (!created.ok()) return created.status();
  const std::string path = "/exec/" + UrlEscaped(TextAt(*created, "/Id"));
  OutputFrames frames;
  std::string output;
  const auto keep_start = [&](std::string_view data) {
    constexpr size_t kKept = 200;
    output.append(frames.Take(data), 0, kKept - output.size());
    return true;
  };
  absl::Status ran = api_.Call({.method = "POST",
                                .url = path + "/start",
                                .json = R"({"Detach":false})",
                                .timeout = timeout,
                                .on_data = keep_start})
                         .status();
  const absl::StatusOr<Json> result = api_.Call({.url = path + "/json"});
  if (!result.ok()) return result.status();
  if (absl::IsUnavailable(ran) || MemberAt(*result, "/Running") == true) {
    const std::scoped_lock lock(mutex_);
    overdue_commands_[instance] = path;
    return absl::DeadlineExceededError("no result within " + absl::FormatDuration(timeout));
  }
  const int64_t code = NumberAt(*result, "/ExitCode");
  if (!ran.ok() || code == 0) return ran;
  absl::StripAsciiWhitespace(&output);
  return absl::UnknownError(absl::StrCat("exit code ", code, output.empty() ? "" : ": ", output));
}

absl::Status DockerEngine::CheckOwner(const std::string& instance, const std::string& job) const {
  const absl::StatusOr<std::vector<Container>> listed =
      ListWith({absl::StrCat(kInstanceLabel, "=", instance), absl::StrCat(kJobLabel, "=", job)});
  if (!listed.ok()) return listed.status();
  return listed->empty() ? absl::NotFoundError("it has no container yet") : absl::OkStatus();
}

absl::Status DockerEngine::Logs(const std::string& instance, int64_t tail, bool follow,
                                const OnData& on_data) const {
  OutputFrames frames;
  return api_
      .Call({.url = absl::StrCat(PathOf(instance), "/logs?stdout=1&stderr=1&follow=", follow,
                                 "&tail=", tail < 0 ? "all" : absl::StrCat(tail)),
             .on_data = [&](std::string_view data) { return on_data(frames.Take(data)); }})
      .status();
}

absl::Status DockerEngine::WatchExits(const OnData& on_data) const {
  // Docker's names for the two events, and podman's.
  const Json filters = {{"type", Words{"container"}},
                        {"event", Words{"die", "destroy", "died", "remove"}}};
  return api_.Call({.url = "/events?filters=" + UrlEscaped(JsonText(filters)), .on_data = on_data})
      .status();
}

}  // namespace stele::fleet
