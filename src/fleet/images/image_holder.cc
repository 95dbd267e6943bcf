#include "src/fleet/images/image_holder.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/registry_auth.h"
#include "src/fleet/images/gzip_file.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

// The engine reports the failure of a load in any line of its output.
std::string LoadErrorOf(const std::string& output) {
  for (const absl::string_view line : absl::StrSplit(output, '\n')) {
    const Json message = Json::parse(line.begin(), line.end(), nullptr, false);
    // With the containerd store, Docker reports this one as progress.
    std::string progress = message.is_object() ? TextAt(message, "/stream") : "";
    if (progress.starts_with("Error unpacking")) return progress;
    std::string error = PullErrorOf(message);
    if (!error.empty()) return error;
  }
  return "";
}

}  // namespace

ImageHolder::ImageHolder(PeerAccess access, const std::filesystem::path& state_directory,
                         std::string engine_socket, std::function<void(Strings)> on_change)
    : access_(std::move(access)),
      list_file_(state_directory / "images/pushed"),
      blobs_(state_directory / "images/blobs"),
      engine_(std::move(engine_socket)),
      on_change_(std::move(on_change)),
      images_(DecodeImageList(ContentOf(list_file_))) {
  std::erase_if(images_, [](const PulledImage& image) { return !IsDigest(image.id); });
}

bool ImageHolder::IsEmpty() const {
  std::error_code error;
  return std::filesystem::is_empty(blobs_.directory(), error) || error;
}

absl::Status ImageHolder::Provide(const std::string& id, const std::string& from, bool loads,
                                  const OnProgress& progress) {
  std::unique_lock lock(mutex_);
  finished_.wait(lock, [&] { return busy_.insert(id).second; });
  lock.unlock();
  absl::Status status = Collect(id, from, loads, progress);
  // The damaged file is gone now, and another host may have a good one.
  if (absl::IsDataLoss(status)) {
    Survey(/*reads=*/false);
    status = Collect(id, from, loads, progress);
  }
  lock.lock();
  busy_.erase(id);
  finished_.notify_all();
  return status;
}

absl::Status ImageHolder::Collect(const std::string& id, const std::string& from, bool loads,
                                  const OnProgress& progress) {
  PeerFetch fetch(access_, &blobs_, id, from);
  absl::Status status = fetch.Get(id, progress);
  STELE_TRY_ASSIGN(const ImageConfig config, status.ok() ? blobs_.ConfigOf(id) : status);
  for (const std::string& layer : config.layers) {
    if (status = fetch.Get(layer, progress); !status.ok()) return status;
  }
  std::set<std::string> known;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [other, layers] : complete_) {
      if (other != id) known.insert(layers.begin(), layers.end());
    }
  }
  loads = loads && !engine_.Call({.url = "/images/" + EngineNameOf(id) + "/json"}).ok();
  int64_t new_bytes = 0;
  for (const std::string& layer : loads ? config.layers : Strings()) {
    const absl::StatusOr<int64_t> size = blobs_.Verify(layer);
    status = size.ok() ? progress("checking the layers", 0, 0) : size.status();
    if (!status.ok()) return status;
    if (!known.contains(layer)) new_bytes += *size;
  }
  status = Record(id, config);
  return status.ok() && loads ? Load(id, config, new_bytes, progress) : status;
}

absl::Status ImageHolder::Load(const std::string& id, const ImageConfig& config, int64_t new_bytes,
                               const OnProgress& progress) const {
  const std::filesystem::path parts = blobs_.ScratchOf(id, "parts");
  const absl::Cleanup removal = [&parts] {
    std::error_code ignored;
    std::filesystem::remove_all(parts, ignored);
  };
  Strings tar = {"tar", "--create",      "--file",     parts / "image.tar", "--directory",
                 parts, "manifest.json", id + ".json", "--directory",       blobs_.directory()};
  int64_t packed_bytes = 0;
  for (const std::string& layer : std::set(config.layers.begin(), config.layers.end())) {
    std::error_code ignored;
    packed_bytes += static_cast<int64_t>(std::filesystem::file_size(blobs_.PathOf(layer), ignored));
    tar.push_back(layer);
  }
  // The engine makes a copy of the archive before it unpacks the layers.
  absl::Status status = blobs_.CheckRoom(2 * packed_bytes + new_bytes);
  std::string text;
  status.Update(ReadUnpacked(blobs_.PathOf(id), [&text](std::string_view bytes) {
    text.append(bytes);
    return absl::OkStatus();
  }));
  const Json manifest = {
      {"Config", id + ".json"}, {"RepoTags", Strings{EngineNameOf(id)}}, {"Layers", config.layers}};
  if (status.ok()) status = WriteAtomically(parts / (id + ".json"), text);
  if (status.ok()) {
    status = WriteAtomically(parts / "manifest.json", "[" + JsonText(manifest) + "]");
  }
  const auto report = [&progress](std::string_view) { return progress("loading", 0, 0); };
  if (status.ok()) status = StreamProgram(tar, report).status();
  if (!status.ok()) return status;
  std::string output;
  status = engine_
               .Call({.method = "POST",
                      .url = "/images/load?quiet=1",
                      .timeout = absl::Hours(1),
                      .on_data =
                          [&](std::string_view data) {
                            output.append(data);
                            report(data).IgnoreError();
                            return true;
                          },
                      .archive = parts / "image.tar"})
               .status();
  if (const std::string error = LoadErrorOf(output); !error.empty()) {
    status = absl::UnknownError(error);
    // The next attempt would take the name for a loaded image.
    engine_.Call({.method = "DELETE", .url = "/images/" + EngineNameOf(id)}).IgnoreError();
  }
  if (status.ok()) status = engine_.Call({.url = "/images/" + EngineNameOf(id) + "/json"}).status();
  return Explained(status, "the engine cannot load it");
}

absl::Status ImageHolder::Record(const std::string& id, const ImageConfig& config) {
  const std::lock_guard lock(mutex_);
  auto image = std::ranges::find(images_, id, &PulledImage::id);
  if (image == images_.end()) image = images_.insert(image, {id, id});
  image->used_at = absl::Now();
  absl::Status saved = Save();
  if (saved.ok() && complete_.emplace(id, config.layers).second) Announce();
  return saved;
}

absl::Status ImageHolder::Save() const {
  return WriteDurably(list_file_, EncodeImageList(images_));
}

void ImageHolder::Announce() const {
  Strings ids;
  for (const auto& [id, layers] : complete_) ids.push_back(id);
  on_change_(std::move(ids));
}

void ImageHolder::Survey(bool reads) {
  std::unique_lock lock(mutex_);
  const std::vector<PulledImage> images = images_;
  lock.unlock();
  std::set<std::string> checked;
  for (const PulledImage& image : images) {
    const absl::StatusOr<ImageConfig> config = blobs_.ConfigOf(image.id);
    bool is_complete = config.ok();
    for (const std::string& layer : config.value_or(ImageConfig()).layers) {
      if (reads && checked.insert(layer).second) blobs_.Verify(layer).IgnoreError();
      is_complete = is_complete && access(blobs_.PathOf(layer).c_str(), R_OK) == 0;
    }
    lock.lock();
    const bool has_changed = is_complete ? complete_.emplace(image.id, config->layers).second
                                         : complete_.erase(image.id) > 0;
    if (has_changed) Announce();
    lock.unlock();
  }
}

void ImageHolder::Sweep(const std::map<std::string, NeededImage>& needed, absl::Duration keep) {
  const std::lock_guard lock(mutex_);
  if (!busy_.empty()) return;
  const absl::Time now = absl::Now();
  for (const auto& [id, use] : needed) {
    // The files decide, because the list may have been lost.
    const auto is_needed = [&wanted = id](const PulledImage& each) { return each.id == wanted; };
    if (std::erase_if(images_, is_needed) > 0 || (IsDigest(id) && blobs_.Has(id))) {
      images_.push_back({id, RepositoryOf(use.name), now});
    }
  }
  for (const std::string& id :
       keep == absl::ZeroDuration() ? Strings() : ExpiredImages(images_, keep, now)) {
    // Without force, the engine keeps an image that has a container.
    const absl::Status removed =
        engine_.Call({.method = "DELETE", .url = "/images/" + EngineNameOf(id)}).status();
    if (!removed.ok() && !absl::IsNotFound(removed)) continue;
    std::erase_if(images_, [&id](const PulledImage& each) { return each.id == id; });
    if (complete_.erase(id) > 0) Announce();
  }
  if (!Save().ok()) return;
  std::set<std::string> kept;
  for (const PulledImage& image : images_) {
    const absl::StatusOr<ImageConfig> config = blobs_.ConfigOf(image.id);
    // Any file may be a layer of an image that cannot be read just now.
    if (!config.ok() && blobs_.Has(image.id)) return;
    kept.insert(image.id);
    if (config.ok()) kept.insert(config->layers.begin(), config->layers.end());
  }
  blobs_.RemoveOthers(kept);
}

}  // namespace stele::fleet
