// Images that were sent to the hosts instead of a registry. Such an image is known by its ID, the
// SHA-256 of its configuration, which in turn has the digests of its layers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

// Of one request of a push.
inline constexpr size_t kMaxImagePiece = 8 << 20;

// What a name stands for since the last push.
struct PushedImage {
  std::string name;  // from the key: a canonical name, or a ProjectImageName
  std::string id = {};
  std::string arch = {};  // as in images, such as `amd64`
  int64_t bytes = 0;
  absl::Time pushed_at = absl::UnixEpoch();
  int64_t mod_revision = 0;
};

std::string Encode(const PushedImage& image);
absl::StatusOr<PushedImage> DecodePushedImage(const std::string& name, std::string_view text);

struct ImageConfig {
  std::string arch;
  Strings layers;  // the digests of the uncompressed archives
};

inline constexpr size_t kMaxImageConfigBytes = 4 << 20;
absl::StatusOr<ImageConfig> ParseImageConfig(const std::string& text);

// 64 hexadecimal digits, so it is safe as the name of a file.
bool IsDigest(const std::string& text);
// The form for people.
std::string ShortId(const std::string& id);

// The same for `shop`, `localhost/shop` and `docker.io/library/shop:latest`.
std::string CanonicalImageName(const std::string& name);
// What a project builds is its own, even if another project uses the same name.
std::string ProjectImageName(const std::string& name, const std::string& project);
// The image's name in the engines of the hosts. It is never pulled.
std::string EngineNameOf(const std::string& id);

// `host_arch` is as `uname -m` prints it.
bool RunsOn(const std::string& image_arch, const std::string& host_arch);

void Pin(const PushedImage& image, ContainerSpec& spec);

}  // namespace stele::fleet
