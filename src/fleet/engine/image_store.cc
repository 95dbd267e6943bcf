#include "src/fleet/engine/image_store.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/text/text_file.h"
#include "src/fleet/engine/file_tree.h"
#include "src/fleet/engine/registry_auth.h"

namespace stele::fleet {

template <typename Visitor>
void Fields(Visitor& field, PulledImage& image) {
  field("id", image.id);
  field("repository", image.repository);
  field("used_at", image.used_at);
}

namespace {

constexpr absl::Duration kPullSilence = absl::Minutes(10);
constexpr char kPulledFile[] = "pulled";
constexpr int kUnusedPerRepository = 2;
// An instance may be about to start from an image that was asked for this recently.
constexpr absl::Duration kImageGrace = absl::Minutes(10);

// Without a tag, the API would pull all of them.
std::string WithTag(const std::string& image) {
  const bool has_tag = image.find_first_of(":@", image.rfind('/') + 1) != std::string::npos;
  return has_tag ? image : image + ":latest";
}

std::string DigestOf(const Json& about, const std::string& image) {
  Strings references;
  FromJson(MemberAt(about, "/RepoDigests"), references);
  std::ranges::sort(references);
  for (const std::string& reference : references) {
    if (RepositoryOf(reference) == RepositoryOf(image)) return reference;
  }
  return "";
}

}  // namespace

std::vector<PulledImage> DecodeImageList(const std::string& text) {
  std::vector<PulledImage> images;
  if (!FromJson(Json::parse(text, nullptr, false), images).empty()) images.clear();
  return images;
}

std::string EncodeImageList(const std::vector<PulledImage>& images) {
  return JsonText(ToJson(images));
}

Strings ExpiredImages(std::vector<PulledImage> images, absl::Duration keep, absl::Time now) {
  std::ranges::sort(images, std::greater<>(), &PulledImage::used_at);
  std::map<std::string, int> unused;
  Strings expired;
  for (const PulledImage& image : images) {
    if (now - image.used_at < kImageGrace) continue;
    if (++unused[image.repository] > kUnusedPerRepository || now - image.used_at >= keep) {
      expired.push_back(image.id);
    }
  }
  return expired;
}

ImageStore::ImageStore(const DockerApi& api, const EngineSettings& settings,
                       std::filesystem::path state_directory, ProvideImage provide)
    : api_(api),
      settings_(settings),
      directory_(std::move(state_directory /= "images")),
      provide_(std::move(provide)) {}

absl::StatusOr<Json> ImageStore::Inspect(const Assignment& assignment) const {
  return api_.Call({.url = "/images/" + ImageNameOf(assignment) + "/json"});
}

absl::StatusOr<Image> ImageStore::Get(const Assignment& assignment) const {
  const ContainerSpec& spec = assignment.container;
  const std::string name = ImageNameOf(assignment);
  absl::StatusOr<Json> about = Inspect(assignment);
  if (absl::IsUnavailable(about.status())) return about.status();
  if (!spec.image_id.empty()) {
    const absl::Status provided = about.ok() ? absl::OkStatus() : provide_(spec.image_id);
    if (!about.ok()) about = provided.ok() ? Inspect(assignment) : provided;
    if (!about.ok()) return Explained(about.status(), "cannot get " + spec.image);
    return Image{.volumes = VolumesOfImage(*about)};
  }
  if (!about.ok() && spec.pull == ContainerSpec::Pull::kNever) {
    return absl::NotFoundError(name + " is not on the host, and its pull policy is never");
  }
  const std::string id_before = about.ok() ? TextAt(*about, "/Id") : "";
  const bool pulls =
      !about.ok() || (spec.pull == ContainerSpec::Pull::kAlways && assignment.image.empty());
  if (pulls) {
    const absl::Status pulled = Pull(name, spec.options.platform);
    if (!pulled.ok()) return Explained(pulled, "cannot pull " + name);
    about = Inspect(assignment);
    if (!about.ok()) return Explained(about.status(), "cannot inspect " + name);
  }
  const std::string id = TextAt(*about, "/Id");
  // podman also gives a digest to an image that was built on the host, which no other can pull.
  const bool is_from_registry = NoteUse(id, RepositoryOf(name), pulls && id != id_before) || pulls;
  Image image = {.reference = assignment.image, .volumes = VolumesOfImage(*about)};
  if (image.reference.empty() && is_from_registry && name.find('@') == std::string::npos) {
    image.reference = DigestOf(*about, name);
  }
  return image;
}

absl::Status ImageStore::Pull(const std::string& image, const std::string& platform) const {
  HttpCall call = {.method = "POST",
                   .url = "/images/create?fromImage=" + UrlEscaped(WithTag(image)),
                   .silence = kPullSilence};
  if (!platform.empty()) call.url += "&platform=" + UrlEscaped(platform);
  if (!settings_.auth_file.empty()) {
    absl::StatusOr<std::string> auth = text::ReadTextFile(settings_.auth_file);
    if (auth.ok()) auth = RegistryAuthOf(*auth, image);
    if (!auth.ok()) {
      return absl::UnknownError(absl::StrCat(settings_.auth_file, " ", auth.status().message()));
    }
    if (!auth->empty()) call.header = "X-Registry-Auth: " + *auth;
  }
  // The response is a line of JSON for each step, and an error is the last one.
  std::string tail;
  call.on_data = [&tail](std::string_view data) {
    constexpr size_t kKept = 16 << 10;
    tail.append(data);
    if (tail.size() > 2 * kKept) tail.erase(0, kKept);
    return true;
  };
  absl::Status called = api_.Call(call).status();
  if (absl::IsUnavailable(called)) return called;
  absl::StripTrailingAsciiWhitespace(&tail);
  std::string error =
      called.ok() ? PullErrorOf(Json::parse(tail.substr(tail.rfind('\n') + 1), nullptr, false))
                  : std::string(called.message());
  if (called.ok() && error.empty()) return absl::OkStatus();
  if (call.header.empty() &&
      (absl::StrContains(error, "auth") || absl::StrContains(error, "denied"))) {
    error += "; if the image is private, give the agent a login with --auth-file";
  }
  return absl::UnknownError(error);
}

bool ImageStore::NoteUse(const std::string& id, const std::string& repository,
                         bool was_pulled) const {
  const std::scoped_lock lock(mutex_);
  std::vector<PulledImage> images = Load();
  if (std::erase_if(images, [&id](const PulledImage& each) { return each.id == id; }) == 0 &&
      !was_pulled) {
    return false;
  }
  images.push_back({id, repository, absl::Now()});
  Save(images);
  return true;
}

void ImageStore::RemoveUnused() const {
  const std::scoped_lock lock(mutex_);
  std::vector<PulledImage> images = Load();
  if (images.empty() || settings_.keep_images == absl::ZeroDuration()) return;
  const absl::StatusOr<Json> containers = api_.Call({.url = "/containers/json?all=1"});
  if (!containers.ok() || !containers->is_array()) return;
  const absl::Time now = absl::Now();
  for (const Json& container : *containers) {
    const std::string used = TextAt(container, "/ImageID");
    for (PulledImage& image : images) {
      if (!used.empty() && image.id.ends_with(used)) image.used_at = now;
    }
  }
  for (const std::string& id : ExpiredImages(images, settings_.keep_images, now)) {
    // Without force, the engine keeps an image that has a container or a second name.
    const absl::Status removed = api_.Call({.method = "DELETE", .url = "/images/" + id}).status();
    if (!removed.ok() && !absl::IsNotFound(removed)) continue;
    std::erase_if(images, [&id](const PulledImage& each) { return each.id == id; });
  }
  Save(images);
}

std::vector<PulledImage> ImageStore::Load() const {
  const absl::StatusOr<FileTree> tree = FileTree::Open(directory_);
  return DecodeImageList(tree.ok() ? tree->Read(kPulledFile).value_or("") : "");
}

// After a failure, images are kept that could have been removed.
void ImageStore::Save(const std::vector<PulledImage>& images) const {
  const absl::StatusOr<FileTree> tree = FileTree::Open(directory_);
  if (tree.ok()) tree->Write(kPulledFile, EncodeImageList(images), {}).IgnoreError();
}

}  // namespace stele::fleet
