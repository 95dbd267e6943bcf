#include "src/stele/delivery/renderer.h"

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/command/system/program.h"
#include "src/stele/service/service_text.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/public_reason.h"

namespace stele::delivery {
namespace {

// Whether a shell command has $1, ${2}, "$@" or the like.
bool UsesArguments(const std::string& command) {
  for (std::size_t at = command.find('$'); at != std::string::npos;
       at = command.find('$', at + 1)) {
    const char name = command[at + (command[at + 1] == '{' ? 2 : 1)];
    if ((name >= '1' && name <= '9') || name == '@' || name == '*') return true;
  }
  return false;
}

}  // namespace

bool IsCheckFailure(const absl::Status& status) { return absl::IsFailedPrecondition(status); }

std::string Renderer::ConfigIdOf(const Snapshot& snapshot) const {
  std::string digests = absl::StrCat(snapshot.last_put);
  std::set<std::string> services;
  for (const Target& target : targets_) {
    digests += Sha256Of(target.source.text());
    services.insert(target.source.services().begin(), target.source.services().end());
  }
  // A delete leaves no revision, but removes a name or uncovers another layer.
  for (const auto& [name, value] : snapshot.keys) digests += Sha256Of(name);
  for (const auto& [name, layer] : snapshot.layers) {
    absl::StrAppend(&digests, Sha256Of(name), layer);
  }
  for (const stele::ServiceRecord& record : snapshot.services) {
    // Services that no template names must not cause a reload.
    if (!services.contains("") && !services.contains(record.service())) continue;
    digests += Sha256Of(text::JsonText(service::RecordJson(record)));
  }
  return absl::BytesToHexString(Sha256Of(digests).substr(0, 8));
}

absl::StatusOr<text::Strings> Renderer::Render(const Snapshot& snapshot) const {
  const std::string config_id = ConfigIdOf(snapshot);
  text::Strings contents;
  for (const Target& target : targets_) {
    STELE_TRY_ASSIGN(std::string content, target.source.Render(snapshot, config_id));
    contents.push_back(std::move(content));
  }
  return contents;
}

std::vector<Template> Renderer::Exchange(std::vector<Template> templates) {
  for (std::size_t i = 0; i < targets_.size(); ++i) std::swap(targets_[i].source, templates[i]);
  return templates;
}

bool Renderer::HasMoved() const {
  return std::ranges::any_of(targets_, [](const Target& target) {
    return target.file.Resolve().value_or(target.file).path() != target.file.path();
  });
}

absl::Status Renderer::Deliver(const Snapshot& snapshot) {
  for (Target& target : targets_) {
    STELE_TRY_ASSIGN(OutputFile file, target.file.Resolve());
    target.file = std::move(file);
  }
  // A crash may have left files in place that were never checked.
  STELE_TRY(RestorePrevious());
  STELE_TRY_ASSIGN(const text::Strings contents, Render(snapshot));
  STELE_TRY(Write(contents, snapshot.revision));
  return Reload();
}

// The command is the user's own text. File names are its arguments, and values are not in it.
absl::Status Renderer::RunHooks(const std::string& flag, const text::Strings& commands,
                                const text::Strings& files) const {
  for (const std::string& command : commands) {
    text::Strings words = {"sh", "-c", command, "sh"};
    words.insert(words.end(), files.begin(), files.end());
    const absl::Status status = stele::RunProgram(std::move(words), hooks_.timeout).status();
    if (status.ok()) continue;
    std::string message(status.message());
    // The staged files have other names each time, which would make each failure look new.
    for (std::size_t i = 0; i < files.size(); ++i) {
      absl::StrReplaceAll({{files[i], targets_[i].file.path().string()}, {"\n", "; "}}, &message);
    }
    if (!hooks_.shows_output && absl::IsUnknown(status)) message = kHiddenOutput;
    return supervisor::WithPublicReason(
        {flag == "--check" ? absl::StatusCode::kFailedPrecondition : absl::StatusCode::kUnknown,
         absl::StrCat(flag, " failed: ", text::Printable(message))},
        flag + " failed; see the log of `stele render`");
  }
  return absl::OkStatus();
}

absl::Status Renderer::Write(const text::Strings& contents, std::int64_t revision) const {
  std::vector<std::size_t> changed;
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    if (!targets_[i].file.Holds(contents[i])) changed.push_back(i);
  }
  if (changed.empty()) return absl::OkStatus();
  text::Strings of_staged;
  text::Strings in_place;
  for (const std::string& check : hooks_.checks) {
    (UsesArguments(check) ? of_staged : in_place).push_back(check);
  }
  const bool checks_in_place = !in_place.empty();
  text::Strings staged;
  const absl::Cleanup remove_staged = [&staged] {
    std::error_code ignored;
    for (const std::string& path : staged) std::filesystem::remove(path, ignored);
  };
  for (std::size_t i = 0; i < targets_.size(); ++i) {
    STELE_TRY_ASSIGN(const std::filesystem::path path,
                     targets_[i].file.Stage(contents[i], !of_staged.empty()));
    staged.push_back(path.string());
  }
  absl::Status status = RunHooks("--check", of_staged, staged);
  if (status.ok() && !checks_in_place) status = MarkReloadDue();
  for (const std::size_t i : changed) {
    if (status.ok() && checks_in_place) status = targets_[i].file.SavePrevious();
    if (status.ok()) status = targets_[i].file.Install(staged[i], contents[i]);
  }
  if (status.ok() && checks_in_place) {
    status = RunHooks("--check", in_place, Paths());
    if (status.ok()) status = MarkReloadDue();
  }
  if (!status.ok()) {
    STELE_TRY(RestorePrevious());
    return status;
  }
  for (const std::size_t i : changed) {
    targets_[i].file.DropPrevious();
    supervisor::Log(
        absl::StrCat("revision ", revision, ": wrote ", targets_[i].file.path().string()));
  }
  return absl::OkStatus();
}

absl::Status Renderer::MarkReloadDue() const {
  return hooks_.reloads.empty() ? absl::OkStatus() : targets_[0].file.MarkReloadDue();
}

absl::Status Renderer::RestorePrevious() const {
  absl::Status status;
  for (const Target& target : targets_) status.Update(target.file.RestorePrevious());
  return status;
}

text::Strings Renderer::Paths() const {
  text::Strings paths;
  for (const Target& target : targets_) paths.push_back(target.file.path().string());
  return paths;
}

absl::Status Renderer::Reload() const {
  if (hooks_.reloads.empty() ||
      std::ranges::none_of(targets_, &OutputFile::IsReloadDue, &Target::file)) {
    return absl::OkStatus();
  }
  absl::Status status = RunHooks("--reload", hooks_.reloads, Paths());
  if (!status.ok()) return status;
  for (const Target& target : targets_) target.file.ClearReloadDue();
  return status;
}

}  // namespace stele::delivery
