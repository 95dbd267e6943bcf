#include "src/stele/fleet/job_images.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/release_images.h"
#include "src/fleet/scheduler/restore.h"
#include "src/stele/fleet/hidden_code.h"
#include "src/stele/fleet/image_push.h"

namespace stele::fleet {

absl::Status JobImages::Build(const ComposeFile& file) {
  for (const ImageBuild& build : file.builds) {
    STELE_TRY_ASSIGN(ArchivedImage image, local_.Build(build));
    image.record.name = ProjectImageName(build.image, file.project);
    built_.push_back(std::move(image));
  }
  return absl::OkStatus();
}

absl::Status JobImages::Pin(const FleetState& state, JobRequest& job) const {
  ContainerSpec& spec = job.spec.container;
  const std::string own = ProjectImageName(spec.image, spec.project);
  std::optional<PushedImage> chosen = ImageWithoutBuild(state, job);
  const auto built =
      std::ranges::find(built_, own, [](const auto& each) { return each.record.name; });
  if (built != built_.end()) {
    chosen = built->record;
  } else if (chosen && std::ranges::any_of(LaterRunsOf(state, job.name), [&](const auto& each) {
               return chosen->mod_revision <= each.restored_at && !each.run->image.empty() &&
                      chosen->id != each.run->image;
             })) {
    return cli::Failure(cli::kExitError,
                        absl::StrCat(job.name, ": the restored store has an older ", spec.image,
                                     " than the hosts run; add --build, or push it again"));
  }
  if (chosen) fleet::Pin(*chosen, spec);
  // In a registry, a stranger may own the name that another project has built.
  const std::string any_project = ProjectImageName(spec.image, "");
  const auto foreign = state.images.lower_bound(any_project);
  const Job* stored = JobNamed(state, job.name);
  const bool pulls_it_already = stored != nullptr &&
                                stored->current.spec.container.image == spec.image &&
                                stored->current.spec.container.image_id.empty();
  if (chosen || spec.pull != ContainerSpec::Pull::kMissing || pulls_it_already ||
      foreign == state.images.end() || !foreign->first.starts_with(any_project)) {
    return absl::OkStatus();
  }
  return cli::Failure(
      cli::kExitError,
      Printable(absl::StrCat(job.name, ": only project ", foreign->first.substr(any_project.size()),
                             " has built ", spec.image,
                             ". Add --build, share it with `stele fleet push ",
                             cli::AsArgument(spec.image),
                             "`, or set the pull "
                             "policy `always` to take a registry's")));
}

bool JobImages::HasBuilt(const std::string& id) const {
  return std::ranges::any_of(built_, [&id](const auto& each) { return each.record.id == id; });
}

absl::Status JobImages::Deliver(cli::Session& session, const FleetState& state,
                                const std::vector<JobChange>& changes,
                                const Strings& later_keys) const {
  std::vector<const Job*> renewed;
  std::map<std::string, NeededImage> known = NeededImages(state);
  for (const JobChange& change : changes) {
    const ContainerSpec& spec = change.after.current.spec.container;
    if (spec.image_id.empty() ||
        (change.before && change.before->current.spec.container.image_id == spec.image_id)) {
      continue;
    }
    renewed.push_back(&change.after);
    if (HasBuilt(spec.image_id)) continue;
    if (known[spec.image_id].holders.empty()) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("nothing has changed, because no host that is up has ",
                                       spec.image, "; start one that has it, or send it again"));
    }
    PrintStep(absl::StrCat(change.after.name, ": using the pushed image ", spec.image, " (",
                           ShortId(spec.image_id), ")"));
    if (spec.project.empty() && change.before &&
        change.before->rollout == Job::Rollout::kRolledBack && change.before->previous &&
        change.before->previous->spec.container.image_id == spec.image_id) {
      cli::Warn(absl::StrCat(change.after.name,
                             " gets the image again that `rollback` left; to "
                             "stay with the other one, build or push that"));
    }
  }
  if (renewed.empty() && built_.empty()) return absl::OkStatus();
  absl::StatusOr<ImagePush> push = ImagePush::Begin(session, state);
  Grants needed = GrantsToWrite(later_keys);
  needed.push_back(cli::KeyGrant::ReadWrite(kImagesPrefix));
  absl::Status status = NameGrants(session, push.status(), needed);
  if (status.ok()) status = CheckMayWrite(session, later_keys);
  if (status.ok()) status = push->CheckMayPublish(built_);
  for (const ArchivedImage& image : built_) {
    if (status.ok()) status = push->Send(image);
  }
  for (const Job* job : renewed) {
    if (status.ok()) status = push->Preload(*job);
  }
  return status.ok() ? push->Publish(built_) : status;
}

absl::Status JobImages::CheckVolumes(cli::Session& session,
                                     const std::vector<JobChange>& changes) const {
  if (built_.empty()) return absl::OkStatus();
  const absl::StatusOr<FleetState> state = LoadFleet(session);
  STELE_TRY_ASSIGN(const ImagePush hosts,
                   state.ok() ? ImagePush::Begin(session, *state) : state.status());
  Strings failures;
  for (const JobChange& change : changes) {
    const auto image = std::ranges::find_if(built_, [&change](const ArchivedImage& each) {
      return each.record.id == change.after.current.spec.container.image_id;
    });
    if (image == built_.end()) continue;
    for (const std::string& failure : FindHiddenCode(hosts, *state, change.after, *image)) {
      failures.push_back(Printable(failure));
    }
  }
  return failures.empty() ? absl::OkStatus()
                          : cli::Failure(cli::kExitError, absl::StrJoin(failures, "\n"));
}

}  // namespace stele::fleet
