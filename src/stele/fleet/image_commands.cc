// stele fleet push and images.
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/go_text.h"
#include "src/command/result.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/image_push.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/local_images.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace {

absl::StatusOr<std::vector<ArchivedImage>> ImagesToPush(LocalImages& local,
                                                        const std::string& archive,
                                                        const Strings& names) {
  if (!archive.empty()) {
    if (names.size() > 1) return BadArguments("give at most one name with --archive");
    return local.Read(archive, names.empty() ? "" : names[0]);
  }
  if (names.empty()) return BadArguments("give the names of local images, or --archive FILE");
  std::vector<ArchivedImage> images;
  for (const std::string& name : names) {
    STELE_TRY_ASSIGN(ArchivedImage image, local.Export(name));
    images.push_back(std::move(image));
  }
  return images;
}

absl::Status PushAll(cli::Session& session, const std::vector<ArchivedImage>& images) {
  const absl::StatusOr<FleetState> state = LoadFleet(session);
  absl::StatusOr<ImagePush> push = state.ok() ? ImagePush::Begin(session, *state) : state.status();
  absl::Status status = push.ok() ? push->CheckMayPublish(images) : push.status();
  for (const ArchivedImage& image : images) {
    if (status.ok()) status = push->Send(image);
  }
  if (status.ok()) status = push->Publish(images);
  if (!status.ok()) return status;
  for (const ArchivedImage& image : images) {
    const PushedImage& record = image.record;
    cli::PrintResult(absl::StrCat(record.name, " pushed: ", ShortId(record.id), "\n"),
                     {{"name", record.name}, {"id", record.id}});
  }
  return status;
}

cli::Runner PreparePush(cli::FlagSet& flags) {
  auto local = std::make_shared<LocalImages>();
  auto archive = std::make_shared<std::string>();
  flags.Add("archive", archive.get(),
            "Send the images in this file of `docker save`, or OCI archive");
  local->Register(flags);
  return [local, archive](cli::Session& session, const Strings& names) {
    const auto images = ImagesToPush(*local, *archive, names);
    return images.ok() ? PushAll(session, *images) : images.status();
  };
}

absl::Status RunImages(cli::Session& session, const Strings& arguments) {
  if (!arguments.empty()) return BadArguments("images takes no argument");
  const absl::StatusOr<ReadableFleet> fleet = LoadReadableFleet(session, kImageNamesPrefix);
  if (!fleet.ok()) return fleet.status();
  const auto joined = [&fleet](const Json& list, const char* source) -> std::string {
    if (!list.empty()) return absl::StrJoin(list.get<Strings>(), ",");
    return fleet->HasAll(source) ? "-" : kUnreadable;
  };
  const Json images = ImagesJson(*fleet);
  std::vector<Strings> rows = {{"IMAGE", "ID", "ARCH", "PUSHED", "JOBS", "ROLLBACK OF", "HOSTS"}};
  for (const Json& image : images) {
    const std::string name = image["name"];
    rows.push_back({name, ShortId(image["id"]), image["arch"],
                    image["pushed_at"].is_null()
                        ? "earlier"
                        : cli::OutputTime(fleet->state.images.at(name).pushed_at),
                    joined(image["jobs"], kJobsPrefix), joined(image["rollback_of"], kJobsPrefix),
                    joined(image["hosts"], kHostsPrefix)});
  }
  return PrintFleetListing(session, *fleet, rows, {{"images", images}});
}

absl::Status RunImagesRemove(cli::Session& session, const Strings& names) {
  if (names.empty()) return BadArguments("give the names of pushed images");
  Strings keys;
  for (const std::string& name : names) {
    const size_t at = std::min(name.find('@'), name.size());
    keys.push_back(ImageNameKey(CanonicalImageName(name.substr(0, at)) + name.substr(at)));
  }
  STELE_TRY(session.client().status());
  Grants needed;
  for (const std::string& key : keys) {
    needed.push_back({cli::KeyGrant::Access::kReadWrite, client::KeyRange::One(key)});
  }
  if (keys.size() > 1 && !cli::MissingGrants(CallerOf(session), needed).empty()) {
    return cli::DeniedError();
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    // The guard holds if the name does not exist.
    const auto absent = CommitFor(session, {{{keys[i], Guard::Field::kVersion, 0}}, {}});
    if (absent.ok() && absent->succeeded) {
      return cli::Failure(cli::kExitError, absl::StrCat("no image was pushed as ", Quoted(names[i]),
                                                        "; `stele fleet images` lists them"));
    }
    STELE_TRY_ASSIGN(const auto removed,
                     absent.ok() ? CommitFor(session, {{}, {{keys[i], std::nullopt}}}) : absent);
    cli::PrintResult(Printable(names[i]) + " removed\n",
                     {{"name", names[i]}, {"result", "removed"}, {"revision", removed.revision}});
  }
  return absl::OkStatus();
}

}  // namespace

Json ImagesJson(const ReadableFleet& fleet) {
  const FleetState& state = fleet.state;
  std::map<std::string, NeededImage> needed = NeededImages(state);
  std::multimap<std::string, Json> by_name;
  const auto add = [&](const std::string& name, const std::string& id, const Json& pushed_at) {
    const NeededImage& image = needed[id];
    by_name.emplace(name,
                    Json{{"name", name},
                         {"id", id},
                         {"arch", image.arch},
                         {"pushed_at", pushed_at},
                         {"jobs", image.jobs},
                         {"rollback_of", image.previous},
                         {"hosts", fleet.HasAll(kHostsPrefix) ? Json(image.holders) : Json()}});
  };
  for (const auto& [name, image] : state.images) add(name, image.id, ToJson(image.pushed_at));
  for (const auto& [id, image] : needed) {
    if (!image.is_named && fleet.HasAll(kImageNamesPrefix)) add(image.name, id, Json());
  }
  Json list = Json::array();
  for (const auto& [name, image] : by_name) list.push_back(image);
  return list;
}

std::vector<cli::Command> ImageCommands() {
  return {
      {"fleet push", "<image>...", "Sends local images to the hosts, without a registry",
       "  stele fleet push shop:2\n"
       "  stele fleet push --archive shop.tar [shop:2]\n"
       "\n"
       "Only missing layers are sent. The next `run` or `apply` with that name uses the image.\n",
       PreparePush},
      {"fleet images", "", "Lists the images that were built or pushed, and their hosts", "",
       [](cli::FlagSet&) -> cli::Runner { return RunImages; }},
      {"fleet images rm", "<image>...", "Forgets the names of pushed images",
       "  stele fleet images rm shop:2\n"
       "\n"
       "Jobs keep their images. The next `run` or `apply` with that name pulls from a registry.\n",
       [](cli::FlagSet&) -> cli::Runner { return RunImagesRemove; }}};
}

}  // namespace stele::fleet
