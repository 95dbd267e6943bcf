#include "src/stele/fleet/job_images.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "src/command/exit_status.h"
#include "src/fleet/images/copies.h"
#include "src/stele/fleet/image_push.h"

namespace stele::fleet {

absl::Status JobImages::Build(const std::vector<ImageBuild>& builds) {
  for (const ImageBuild& build : builds) {
    absl::StatusOr<ArchivedImage> image = local_.Build(build);
    if (!image.ok()) return image.status();
    built_.push_back(*std::move(image));
  }
  return absl::OkStatus();
}

void JobImages::Pin(const FleetState& state, ContainerSpec& spec) const {
  const std::string name = CanonicalImageName(spec.image);
  for (const ArchivedImage& image : built_) {
    if (image.record.name == name) return fleet::Pin(image.record, spec);
  }
  const auto pushed = state.images.find(name);
  if (pushed != state.images.end() && spec.pull != ContainerSpec::Pull::kAlways) {
    fleet::Pin(pushed->second, spec);
  }
}

absl::Status JobImages::Deliver(cli::Session& session, const FleetState& state,
                                const std::vector<JobChange>& changes) const {
  std::vector<const Job*> renewed;
  std::map<std::string, NeededImage> known = NeededImages(state);
  for (const JobChange& change : changes) {
    const ContainerSpec& spec = change.after.current.spec.container;
    if (spec.image_id.empty() ||
        (change.before && change.before->current.spec.container.image_id == spec.image_id)) {
      continue;
    }
    renewed.push_back(&change.after);
    const auto is_it = [&](const ArchivedImage& each) { return each.record.id == spec.image_id; };
    if (std::ranges::any_of(built_, is_it)) continue;
    if (known[spec.image_id].holders.empty()) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("nothing has changed, because no host that is up has ",
                                       spec.image, "; start one that has it, or send it again"));
    }
    std::fprintf(stderr, "%s: using the pushed image %s (%s)\n", change.after.name.c_str(),
                 spec.image.c_str(), ShortId(spec.image_id).c_str());
  }
  if (renewed.empty() && built_.empty()) return absl::OkStatus();
  absl::StatusOr<ImagePush> push = ImagePush::Begin(session, state);
  absl::Status status = push.status();
  for (const ArchivedImage& image : built_) {
    if (status.ok()) status = push->Send(image);
  }
  for (const Job* job : renewed) {
    if (status.ok()) status = push->Preload(*job);
  }
  return status.ok() ? push->Publish(built_) : status;
}

}  // namespace stele::fleet
