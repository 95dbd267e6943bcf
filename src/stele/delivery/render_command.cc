// stele render.
#include <algorithm>
#include <charconv>
#include <csignal>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <set>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/client/boot_time.h"
#include "src/fleet/model/service.h"
#include "src/fleet/system/program.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/feed.h"
#include "src/stele/delivery/output_file.h"
#include "src/stele/delivery/template.h"
#include "src/text/printable.h"
#include "src/text/text_file.h"

namespace stele::delivery {
namespace {

struct Target {
  Template source;
  OutputFile file;
};

struct Hooks {
  std::string check;
  std::string reload;
  absl::Duration timeout = absl::Seconds(30);
};

// Brings the files, and the program that reads them, in line with a snapshot.
class Renderer {
 public:
  Renderer(std::vector<Target> targets, Hooks hooks)
      : targets_(std::move(targets)), hooks_(std::move(hooks)) {}

  // Fails if any template does.
  absl::StatusOr<text::Words> Render(const Snapshot& snapshot) const {
    text::Words contents;
    for (const Target& target : targets_) {
      absl::StatusOr<std::string> content = target.source.Render(snapshot);
      if (!content.ok()) return content.status();
      contents.push_back(*std::move(content));
    }
    return contents;
  }

  // May be repeated after a failure.
  absl::Status Deliver(const Snapshot& snapshot) const {
    const absl::StatusOr<text::Words> contents = Render(snapshot);
    const absl::Status written =
        contents.ok() ? Write(*contents, snapshot.revision) : contents.status();
    return written.ok() ? Reload() : written;
  }

 private:
  // The command is the user's own text. File names are its arguments, and values are not in it.
  absl::Status RunHook(const std::string& flag, const std::string& command,
                       const text::Words& files) const {
    text::Words words = {"sh", "-c", command, "sh"};
    words.insert(words.end(), files.begin(), files.end());
    absl::Status status = fleet::RunProgram(std::move(words), hooks_.timeout).status();
    if (status.ok()) return status;
    std::string message(status.message());
    // The staged files have other names each time, which would make each failure look new.
    for (std::size_t i = 0; i < files.size(); ++i) {
      absl::StrReplaceAll({{files[i], targets_[i].file.path().string()}, {"\n", "; "}}, &message);
    }
    return absl::UnknownError(absl::StrCat(flag, " failed: ", text::Printable(message)));
  }

  absl::Status Write(const text::Words& contents, std::int64_t revision) const {
    std::vector<std::size_t> changed;
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      if (!targets_[i].file.Holds(contents[i])) changed.push_back(i);
    }
    if (changed.empty()) return absl::OkStatus();
    text::Words staged;
    const absl::Cleanup remove_staged = [&staged] {
      std::error_code ignored;
      for (const std::string& path : staged) std::filesystem::remove(path, ignored);
    };
    for (std::size_t i = 0; i < targets_.size(); ++i) {
      const absl::StatusOr<std::filesystem::path> path = targets_[i].file.Stage(contents[i]);
      if (!path.ok()) return path.status();
      staged.push_back(path->string());
    }
    absl::Status status =
        hooks_.check.empty() ? absl::OkStatus() : RunHook("--check", hooks_.check, staged);
    if (status.ok() && !hooks_.reload.empty()) status = targets_[0].file.MarkReloadDue();
    if (!status.ok()) return status;
    for (const std::size_t i : changed) {
      if (status = targets_[i].file.Install(staged[i]); !status.ok()) return status;
      Log(absl::StrCat("revision ", revision, ": wrote ", targets_[i].file.path().string()));
    }
    return absl::OkStatus();
  }

  absl::Status Reload() const {
    if (hooks_.reload.empty() || !targets_[0].file.IsReloadDue()) return absl::OkStatus();
    text::Words files;
    for (const Target& target : targets_) files.push_back(target.file.path().string());
    absl::Status status = RunHook("--reload", hooks_.reload, files);
    if (status.ok()) targets_[0].file.ClearReloadDue();
    return status;
  }

  const std::vector<Target> targets_;
  const Hooks hooks_;
};

// A failure is tried again, because a check or a reload may depend on more than the files.
void Follow(const Renderer& renderer, Feed& feed, const Wakeups& wakeups, Snapshot snapshot) {
  absl::Status logged;
  absl::Duration pause = absl::Seconds(1);
  while (true) {
    const absl::Status status = renderer.Deliver(snapshot);
    if (status != logged) {
      Log(absl::StrCat("revision ", snapshot.revision,
                       status.ok() ? " is delivered" : " is not delivered: ", status.message()));
      pause = absl::Seconds(1);
    }
    logged = status;
    const client::TimeLimit retry(status.ok() ? absl::InfiniteDuration() : pause);
    pause = std::min(2 * pause, absl::Seconds(30));
    std::optional<Snapshot> newer;
    for (int signal = 0; !newer && signal != SIGHUP && !retry.IsOver(); newer = feed.Take()) {
      signal = wakeups.Wait(retry.Left());
      if (IsStopSignal(signal)) return;
    }
    if (newer) snapshot = *std::move(newer);
  }
}

class RenderCommand {
 public:
  void Register(cli::FlagSet& flags) {
    feed_.Register(flags);
    flags.Add("check", &hooks_.check,
              "A shell command that must accept the new files, which are $1, $2 and so on");
    flags.Add("reload", &hooks_.reload, "A shell command to run after files have changed");
    flags.AddDuration("hook-timeout", &hooks_.timeout, "How long --check and --reload may take");
    flags.Add("mode", &mode_, "The files' mode, such as 644; by default their present one, or 600");
    flags.Add("domain", &domain_, "DNS domain of the services");
    flags.Add("dry-run", &is_dry_run_, "Print the result once, and write nothing");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    FeedOptions options = feed_;
    options.is_once |= is_dry_run_;
    if (absl::Status valid = options.Check(); !valid.ok()) return valid;
    absl::StatusOr<std::vector<Target>> targets = ReadTargets(arguments);
    if (!targets.ok()) return targets.status();
    for (const Target& target : *targets) {
      if (target.source.uses_services()) options.domain = domain_;
      if (target.source.uses_keys() && options.prefix.empty()) {
        return Usage("a template reads keys, so add --prefix");
      }
    }
    const Renderer renderer(*std::move(targets), hooks_);
    const Wakeups wakeups;
    Feed feed(caller, options, wakeups);
    absl::StatusOr<Snapshot> first = feed.Start();
    if (!first.ok()) return first.status();
    if (is_dry_run_) {
      const absl::StatusOr<text::Words> contents = renderer.Render(*first);
      for (const std::string& content : contents.value_or(text::Words())) {
        cli::Session::Write(content);
      }
      return contents.status();
    }
    if (options.is_once) return renderer.Deliver(*first);
    Follow(renderer, feed, wakeups, *std::move(first));
    return absl::OkStatus();
  }

 private:
  static absl::Status Usage(const std::string& message) {
    return cli::Failure(cli::kExitBadArguments, message);
  }

  static absl::StatusOr<Template> ReadTemplate(const std::string& path) {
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
    return Template::Parse(*std::move(text), name);
  }

  absl::StatusOr<std::vector<Target>> ReadTargets(const cli::Arguments& arguments) const {
    constexpr int kOctal = 8;
    mode_t mode = 0;
    const auto [end, error] =
        std::from_chars(mode_.data(), std::to_address(mode_.end()), mode, kOctal);
    if (!mode_.empty() && (error != std::errc() || *end != '\0' || mode > 0777)) {
      return Usage("--mode must be octal, such as 640");
    }
    if (const absl::Status valid = fleet::ValidateDnsName(domain_); !valid.ok()) {
      return Usage(absl::StrCat("--domain ", valid.message()));
    }
    const absl::Status usage = Usage("name each template and its file as TEMPLATE:FILE");
    if (arguments.empty()) return usage;
    std::vector<Target> targets;
    std::set<std::filesystem::path> templates;
    std::set<std::filesystem::path> files;
    for (const std::string& argument : arguments) {
      const text::Words paths = absl::StrSplit(argument, ':');
      if (paths.size() != 2 || paths[0].empty() || paths[1].empty()) return usage;
      absl::StatusOr<Template> source = ReadTemplate(paths[0]);
      absl::StatusOr<OutputFile> file =
          OutputFile::At(paths[1], mode_.empty() ? std::nullopt : std::optional(mode));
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

  FeedOptions feed_;
  Hooks hooks_;
  std::string mode_;
  std::string domain_ = std::string(fleet::kDefaultDomain);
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
       "  {{#has NAME}}  {{#enabled NAME}}            conditions; ^ in place of # negates\n"
       "  {{#keys FOLDER}}{{name}} {{value}}{{/keys FOLDER}}\n"
       "  {{#folders FOLDER}}{{name}} {{key ./port}}{{/folders FOLDER}}\n"
       "  {{#service web}}{{address}} {{host}} {{port}}{{/service web}}\n\n"
       "The files stay as they are while the store is down, a key is missing or --check fails.\n",
       PrepareWithWakeups<RenderCommand>}};
}

}  // namespace stele::delivery
