// stele render.
#include <algorithm>
#include <charconv>
#include <csignal>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/base/host_name.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/text_file.h"
#include "src/client/boot_time.h"
#include "src/command/discovery/service.h"
#include "src/command/result.h"
#include "src/command/terminal.h"
#include "src/command/typed_flags.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/renderer.h"
#include "src/stele/delivery/replica.h"
#include "src/stele/delivery/stale_files.h"
#include "src/stele/delivery/suspects.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/health_monitor.h"
#include "src/stele/supervisor/process_tree.h"
#include "src/stele/supervisor/public_reason.h"

namespace stele::delivery {
namespace {

constexpr char kConfigIdTag[] = "{{config_id}}";

// Reads the templates again, and adds the services that they need to the snapshot.
using Reread = std::function<absl::StatusOr<std::vector<Template>>(Snapshot&)>;

// Gives the renderer the templates as they are on the disk now. Returns the former ones if they
// differ.
std::optional<std::vector<Template>> TakeEdits(const Reread& reread, Renderer& renderer,
                                               Snapshot& snapshot) {
  const absl::StatusOr<std::vector<Template>> edited = reread(snapshot);
  if (!edited.ok()) {
    Log(absl::StrCat("keeping the former templates: ", edited.status().message()));
    return std::nullopt;
  }
  std::vector<Template> former = renderer.Exchange(*edited);
  if (std::ranges::equal(former, *edited, {}, &Template::text, &Template::text)) {
    return std::nullopt;
  }
  return former;
}

using Deliver = std::function<absl::Status(const Snapshot&)>;

absl::Status DeliverWhatPasses(const Deliver& deliver, const Snapshot& snapshot, bool has_edits,
                               Suspects& suspects) {
  absl::Status status = deliver(snapshot);
  if (status.ok()) {
    if (!suspects.left_out().empty()) Log("no instance is left out any more");
    suspects.NoteDelivery(snapshot, {});
  }
  if (!IsCheckFailure(status)) return status;
  for (const Suspects::Instances& instances : suspects.Tries(snapshot, has_edits)) {
    const Snapshot fewer = Suspects::Without(instances, snapshot);
    absl::Status delivered = deliver(fewer);
    if (IsCheckFailure(delivered)) continue;
    if (!delivered.ok()) return delivered;
    if (instances != suspects.left_out()) {
      Log(absl::StrCat("leaving out ", absl::StrJoin(instances, ", "), ", because with them ",
                       status.message()));
    }
    suspects.NoteDelivery(fewer, instances);
    return delivered;
  }
  return status;
}

// A failure is tried again, because a check or a reload may depend on more than the files.
void Follow(Renderer& renderer, Replica& replica, const Reread& reread, const text::Strings& checks,
            const supervisor::CheckTiming& timing, const Wakeups& wakeups,
            supervisor::LeasedKey& stale_mark, Snapshot snapshot) {
  std::optional<std::vector<Template>> former;  // while edited templates are tried
  absl::Status logged;
  std::string complaint;  // of --program-check, as it was last logged
  std::optional<supervisor::HealthMonitor> monitor;
  std::optional<text::StringMap> monitored;  // the keys that the checks are about
  absl::Duration pause = absl::Seconds(1);
  Suspects suspects;
  text::Strings with_id;
  const Deliver deliver = [&](const Snapshot& tried) {
    with_id = checks;
    for (std::string& check : with_id) {
      absl::StrReplaceAll({{kConfigIdTag, renderer.ConfigIdOf(tried)}}, &check);
    }
    // Services that come and go must not restart the trial of a rollout.
    if (monitor) monitor->Replace(with_id);
    return renderer.Deliver(tried);
  };
  while (true) {
    const absl::Status status = DeliverWhatPasses(deliver, snapshot, former.has_value(), suspects);
    if (std::optional<std::vector<Template>> before = std::exchange(former, std::nullopt)) {
      Log(status.ok() ? "using the edited templates"
                      : absl::StrCat("keeping the former templates: ", status.message()));
      // Otherwise the files would stop following the keys and the services.
      if (!status.ok()) {
        renderer.Exchange(*std::move(before));
        continue;
      }
    }
    if (status != logged) {
      Log(absl::StrCat("revision ", snapshot.revision,
                       status.ok() ? " is delivered" : " is not delivered: ", status.message()));
      pause = absl::Seconds(1);
    }
    logged = status;
    if (!status.ok()) {
      monitored.reset();
    } else if (std::exchange(monitored, snapshot.keys) != snapshot.keys) {
      monitor.emplace(with_id, timing, wakeups).Start();
    }
    const bool is_complete = status.ok() && suspects.left_out().empty();
    const client::TimeLimit retry(is_complete ? absl::InfiniteDuration() : pause);
    pause = is_complete ? absl::Seconds(1) : std::min(2 * pause, absl::Seconds(30));
    std::optional<Snapshot> newer;
    int signal = 0;
    while (!newer && signal != SIGHUP && !retry.IsOver()) {
      signal = wakeups.Wait(std::min(retry.Left(), absl::Seconds(1)));
      if (supervisor::IsStopSignal(signal)) return;
      supervisor::ReapOrphans();
      const Condition condition =
          status.ok() && monitor ? monitor->condition()
                                 : Condition{Health::kFailing, supervisor::PublicReasonOf(status)};
      if (condition.health == Health::kFailing &&
          std::exchange(complaint, condition.details) != condition.details && !complaint.empty()) {
        Log(renderer.shows_output() ? complaint : condition.reason);
      }
      newer = replica.Step(condition);
      stale_mark.Want(!status.ok() || replica.is_behind());
      if (renderer.HasMoved()) break;
    }
    if (newer) snapshot = *std::move(newer);
    if (signal == SIGHUP) former = TakeEdits(reread, renderer, snapshot);
  }
}

class RenderCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    feed_.Register(flags);
    flags.AddRepeated(
        "check", &hooks_.checks,
        "A shell command that must accept the new files: as $1, $2 and so on, or else in place");
    flags.AddRepeated("reload", &hooks_.reloads, "A shell command to run after files have changed");
    flags.AddDuration("hook-timeout", &hooks_.timeout, "How long --check and --reload may take");
    flags.AddRepeated(
        "program-check", &program_checks_,
        "With --rollout: a URL (http, https, tcp) or command that must pass after the reload");
    timing_.Register(flags);
    flags.Add("in-place", &is_in_place_,
              "Overwrite the files instead of replacing them, for files that a container mounts");
    flags.Add("show-secrets", &hooks_.shows_output,
              "Log the output of failed checks and reloads, also without a terminal");
    flags.Add("crlf", &has_crlf_, "End the lines of the templates with CR LF instead of LF");
    flags.Add("mode", &mode_, "The files' mode, such as 644; by default their present one, or 600");
    flags.Add("domain", &domain_, "DNS domain of the services");
    flags.Add("dry-run", &is_dry_run_, "Print the result once, and write nothing");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    FeedOptions options = feed_;
    if (!program_checks_.empty() && options.rollout.empty()) {
      return Usage("--program-check needs --rollout NAME");
    }
    STELE_TRY(timing_.Validate(program_checks_));
    STELE_TRY(cli::RefuseEmpty(*flags_, "check", hooks_.checks));
    STELE_TRY(cli::RefuseEmpty(*flags_, "reload", hooks_.reloads));
    STELE_TRY(options.Check(*flags_));
    options.is_once |= is_dry_run_;
    if (is_dry_run_) options.rollout.clear();
    STELE_TRY_ASSIGN(std::vector<Target> targets, ReadTargets(arguments));
    text::Strings files;
    for (const Target& target : targets) {
      files.push_back(target.file.given_path());
      options.AddServices(domain_, target.source.services());
      STELE_TRY(CheckPrefix(target.source));
    }
    Hooks hooks = hooks_;
    hooks.shows_output = cli::IsPersonLooking(hooks.shows_output);
    Renderer renderer(std::move(targets), hooks);
    const Wakeups wakeups;
    Replica replica(caller, options, wakeups, files);
    STELE_TRY_ASSIGN(Snapshot first, replica.Start());
    if (is_dry_run_) {
      STELE_TRY_ASSIGN(const text::Strings contents, renderer.Render(first));
      text::Json json = text::Json::array();
      for (std::size_t i = 0; i < files.size(); ++i) {
        json.push_back({{"file", files[i]}, {"content", contents[i]}});
      }
      cli::PrintResult(absl::StrJoin(contents, ""), json);
      return absl::OkStatus();
    }
    if (options.is_once) {
      absl::Status delivered = renderer.Deliver(first);
      if (delivered.ok()) cli::PrintResult("", {{"revision", first.revision}, {"files", files}});
      return delivered;
    }
    supervisor::CheckTiming timing = timing_;
    timing.min_healthy = options.min_healthy;
    const Reread reread = [&](Snapshot& snapshot) {
      return RereadTemplates(arguments, replica, snapshot);
    };
    supervisor::LeasedKey stale_mark(*caller.client, StaleFileKey(stele::OwnHostName(), files[0]),
                                     absl::Seconds(10), wakeups);
    Follow(renderer, replica, reread, program_checks_, timing, wakeups, stale_mark,
           std::move(first));
    return wakeups.failure();
  }

 private:
  static absl::Status Usage(const std::string& message) {
    return cli::Failure(cli::kExitBadArguments, message);
  }

  absl::StatusOr<Template> ReadTemplate(const std::string& path) const {
    const std::string name = text::Printable(path);
    absl::StatusOr<std::string> text = text::ReadTextFile(path);
    // An empty file is usually one that a failed copy has left.
    if (text.ok() && text->empty()) text = absl::InvalidArgumentError("is empty");
    if (text.ok() && !text::IsUtf8(*text)) {
      text = absl::InvalidArgumentError("is not UTF-8; save it as UTF-8");
    }
    if (!text.ok()) {
      return absl::InvalidArgumentError(absl::StrCat(name, " ", text.status().message()));
    }
    if (has_crlf_) absl::StrReplaceAll({{"\n", "\r\n"}}, &*text);
    return Template::Parse(*text, name);
  }

  absl::Status CheckPrefix(const Template& source) const {
    if (!source.uses_keys() || !feed_.prefix.empty()) return absl::OkStatus();
    return Usage("a template reads keys, so add --prefix");
  }

  absl::StatusOr<std::vector<Template>> RereadTemplates(const cli::Arguments& arguments,
                                                        Replica& replica,
                                                        Snapshot& snapshot) const {
    std::vector<Template> templates;
    std::set<std::string> services;
    for (const std::string& argument : arguments) {
      STELE_TRY_ASSIGN(Template source, ReadTemplate(argument.substr(0, argument.find(':'))));
      STELE_TRY(CheckPrefix(source));
      services.insert(source.services().begin(), source.services().end());
      templates.push_back(std::move(source));
    }
    STELE_TRY(replica.AddServices(domain_, services, snapshot));
    return templates;
  }

  absl::StatusOr<std::vector<Target>> ReadTargets(const cli::Arguments& arguments) const {
    constexpr int kOctal = 8;
    mode_t mode = 0;
    const auto [end, error] =
        std::from_chars(mode_.data(), std::to_address(mode_.end()), mode, kOctal);
    if (flags_->IsGiven("mode") && (error != std::errc() || *end != '\0' || mode > 0777)) {
      return Usage("--mode must be octal, such as 640");
    }
    if (const absl::Status valid = stele::ValidateDnsName(domain_); !valid.ok()) {
      return Usage(absl::StrCat("--domain ", valid.message()));
    }
    const absl::Status usage = Usage("name each template and its file as TEMPLATE:FILE");
    if (arguments.empty()) return usage;
    std::vector<Target> targets;
    std::set<std::filesystem::path> templates;
    std::set<std::filesystem::path> files;
    for (const std::string& argument : arguments) {
      const text::Strings paths = absl::StrSplit(argument, ':');
      if (paths.size() != 2 || paths[0].empty() || paths[1].empty()) return usage;
      absl::StatusOr<Template> source = ReadTemplate(paths[0]);
      absl::StatusOr<OutputFile> file = OutputFile::At(
          paths[1], mode_.empty() ? std::nullopt : std::optional(mode), is_in_place_);
      if (const absl::Status status = source.ok() ? file.status() : source.status(); !status.ok()) {
        return cli::Failure(cli::kExitInvalidInput, std::string(status.message()));
      }
      std::error_code ignored;
      templates.insert(std::filesystem::canonical(paths[0], ignored));
      if (!files.insert(file->path()).second) {
        return Usage(text::Printable(paths[1]) + " is named twice");
      }
      targets.push_back({*std::move(source), *std::move(file)});
    }
    for (const std::filesystem::path& file : files) {
      if (templates.contains(file)) {
        return Usage(text::Printable(file.string()) + " is a template, and would be overwritten");
      }
    }
    return targets;
  }

  const cli::FlagSet* flags_ = nullptr;
  FeedOptions feed_;
  Hooks hooks_;
  std::string mode_;
  std::string domain_ = std::string(stele::kDefaultDomain);
  text::Strings program_checks_;
  // The program serves while it reloads, so a failure must be noticed soon.
  supervisor::CheckTiming timing_ = {.start_period = absl::ZeroDuration()};
  bool is_in_place_ = false;
  bool has_crlf_ = false;
  bool is_dry_run_ = false;
};

}  // namespace

std::vector<cli::Command> RenderCommands() {
  return {
      {"render", "<template>:<file>...", "Keeps files in step with keys and services",
       "  stele render --prefix /config/proxy/ nginx.conf.in:/etc/nginx/nginx.conf \\\n"
       "    --check 'nginx -t -c \"$1\"' --reload 'nginx -s reload'\n\n"
       "Templates are Mustache, with these tags:\n"
       "  {{key db/host}}  {{json db/host}}           a value, as it is or as a JSON string\n"
       "  {{config_id}}                               an ID of the files, for --program-check\n"
       "  {{#has NAME}}  {{#enabled NAME}}            conditions; ^ in place of # negates\n"
       "  {{#keys FOLDER}}{{name}} {{value}}{{/keys FOLDER}}\n"
       "  {{#folders FOLDER}}{{name}} {{key ./port}}{{/folders FOLDER}}\n"
       "  {{#service web}}{{address}} {{host}} {{port}}{{/service web}}\n"
       "  {{#service canary.web}}{{weight}} {{meta version}}{{/service canary.web}}     by tag\n"
       "  {{lua json(keys.db).port}}  {{#lua keys.tier == 'prod'}}...{{/lua}}     expressions\n\n"
       "The files stay as they are while the store is down, a key is missing or --check fails.\n"
       "SIGHUP reads the templates again. If one of them is broken, the former ones stay in use.\n",
       supervisor::WithholdingCredentials(supervisor::PrepareWithWakeups<RenderCommand>,
                                          std::nullopt)}};
}

}  // namespace stele::delivery
