#include "src/fleet/model/image.h"

#include "absl/strings/strip.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

template <typename Visitor>
void Fields(Visitor& field, PushedImage& image) {
  field("id", image.id);
  field("arch", image.arch);
  field("bytes", image.bytes);
  field("pushed_at", image.pushed_at);
}

std::string Encode(const PushedImage& image) { return EncodeRecord(image); }

absl::StatusOr<PushedImage> DecodePushedImage(const std::string& name, std::string_view text) {
  absl::StatusOr<PushedImage> image = DecodeRecord<PushedImage>(text);
  if (!image.ok()) return image;
  if (!IsDigest(image->id)) return absl::InvalidArgumentError("id must be 64 hexadecimal digits");
  image->name = name;
  return image;
}

absl::StatusOr<ImageConfig> ParseImageConfig(const std::string& text) {
  Json json = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  ImageConfig config;
  if (!json.is_object() || !json["rootfs"].is_object() ||
      !FromJson(json["architecture"], config.arch).empty() ||
      !FromJson(json["rootfs"]["diff_ids"], config.layers).empty()) {
    return absl::InvalidArgumentError("its configuration lacks the architecture or the layers");
  }
  if (json["os"] != "linux") return absl::InvalidArgumentError("it is not for Linux");
  for (std::string& layer : config.layers) {
    layer = std::string(absl::StripPrefix(layer, "sha256:"));
    if (!IsDigest(layer)) return absl::InvalidArgumentError("a layer's digest is not SHA-256");
  }
  return config;
}

bool IsDigest(const std::string& text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::string ShortId(const std::string& id) { return id.substr(0, 12); }

std::string CanonicalImageName(const std::string& name) {
  absl::string_view rest = name;
  for (const char* prefix : {"localhost/", "docker.io/", "library/"}) {
    absl::ConsumePrefix(&rest, prefix);
  }
  const bool has_tag = rest.find_first_of(":@", rest.rfind('/') + 1) != std::string::npos;
  return std::string(rest) + (has_tag ? "" : ":latest");
}

std::string ProjectImageName(const std::string& name, const std::string& project) {
  return CanonicalImageName(name) + "@" + project;
}

std::string EngineNameOf(const std::string& id) { return "localhost/stele-pushed:" + id; }

bool RunsOn(const std::string& image_arch, const std::string& host_arch) {
  if (image_arch == "amd64") return host_arch == "x86_64";
  if (image_arch == "arm64") return host_arch == "aarch64";
  if (image_arch == "386") return host_arch == "x86_64" || host_arch == "i686";
  return image_arch == "arm" ? host_arch.starts_with("armv") : image_arch == host_arch;
}

void Pin(const PushedImage& image, ContainerSpec& spec) {
  spec.image_id = image.id;
  spec.image_arch = image.arch;
}

}  // namespace stele::fleet
