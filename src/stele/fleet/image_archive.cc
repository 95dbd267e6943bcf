#include "src/stele/fleet/image_archive.h"

#include <fstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/command/system/program.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

// An entry of Docker's manifest.json.
struct ArchiveEntry {
  std::string config;
  Strings names;
  Strings layers;
};

template <typename Visitor>
void Fields(Visitor& field, ArchiveEntry& entry) {
  field("Config", entry.config);
  field("RepoTags", entry.names);
  field("Layers", entry.layers);
}

struct OciDescriptor {
  std::string digest;
  StringMap annotations;

  std::string Path() const { return "blobs/" + absl::StrReplaceAll(digest, {{":", "/"}}); }
};

template <typename Visitor>
void Fields(Visitor& field, OciDescriptor& descriptor) {
  field("digest", descriptor.digest);
  field("annotations", descriptor.annotations);
}

// An index, or the manifest of one image.
struct OciManifest {
  std::vector<OciDescriptor> manifests;
  OciDescriptor config;
  std::vector<OciDescriptor> layers;
};

template <typename Visitor>
void Fields(Visitor& field, OciManifest& manifest) {
  field("manifests", manifest.manifests);
  field("config", manifest.config);
  field("layers", manifest.layers);
}

// Neither a path nor a link in the archive may lead out of it.
absl::StatusOr<fs::path> MemberOf(const fs::path& directory, const std::string& name) {
  std::error_code error;
  fs::path path = fs::canonical(directory / name, error);
  const std::string top = fs::canonical(directory, error).string() + "/";
  if (path.string().starts_with(top) && fs::is_regular_file(path, error)) return path;
  return absl::InvalidArgumentError("it lacks the file " + Quoted(name));
}

template <typename Record>
absl::Status ReadMember(const fs::path& directory, const std::string& name, Record& record) {
  const absl::StatusOr<fs::path> path = MemberOf(directory, name);
  STELE_TRY_ASSIGN(const std::string text, path.ok() ? text::ReadBytes(*path, 4) : path.status());
  const std::string problem = FromJson(Json::parse(text, nullptr, false), record);
  return problem.empty() ? absl::OkStatus() : absl::InvalidArgumentError(name + problem);
}

absl::Status AddOciEntries(const fs::path& directory, const std::string& name, const Strings& names,
                           int depth, std::vector<ArchiveEntry>& entries) {
  OciManifest manifest;
  absl::Status status = ReadMember(directory, name, manifest);
  for (OciDescriptor& each : manifest.manifests) {
    if (!status.ok() || depth > 2 || each.annotations.contains("vnd.docker.reference.type")) {
      continue;
    }
    std::string own = each.annotations["io.containerd.image.name"];
    // The other annotation is often only a tag.
    const std::string& reference = each.annotations["org.opencontainers.image.ref.name"];
    if (own.empty() && reference.find(':') != std::string::npos) own = reference;
    status = AddOciEntries(directory, each.Path(), own.empty() ? names : Strings{own}, depth + 1,
                           entries);
  }
  if (manifest.config.digest.empty()) return status;
  ArchiveEntry& entry = entries.emplace_back(ArchiveEntry{manifest.config.Path(), names, {}});
  for (const OciDescriptor& layer : manifest.layers) entry.layers.push_back(layer.Path());
  return status;
}

bool IsZstdFile(const fs::path& path) {
  std::string magic(4, '\0');
  std::ifstream(path, std::ios::binary).read(magic.data(), std::ssize(magic));
  return magic == "\x28\xb5\x2f\xfd";
}

absl::StatusOr<ArchivedImage> ImageOfEntry(const fs::path& directory, const ArchiveEntry& entry) {
  const absl::StatusOr<fs::path> path = MemberOf(directory, entry.config);
  const absl::StatusOr<std::string> text = path.ok() ? text::ReadBytes(*path, 4) : path.status();
  STELE_TRY_ASSIGN(const ImageConfig config, text.ok() ? ParseImageConfig(*text) : text.status());
  if (config.layers.size() != entry.layers.size()) {
    return absl::InvalidArgumentError("its manifest and its configuration list different layers");
  }
  ArchivedImage image = {entry.names,
                         {"", Sha256Hex(*text), config.arch, 0, absl::Now()},
                         {{Sha256Hex(*text), *path}}};
  for (size_t i = 0; i < entry.layers.size(); ++i) {
    STELE_TRY_ASSIGN(const fs::path layer, MemberOf(directory, entry.layers[i]));
    if (IsZstdFile(layer)) {
      return absl::InvalidArgumentError(
          "a layer is compressed with zstd; save the image with gzip or without compression, or "
          "let the hosts pull it from a registry");
    }
    if (image.parts.emplace(config.layers[i], layer).second) {
      image.record.bytes += static_cast<int64_t>(fs::file_size(layer));
    }
  }
  return image;
}

}  // namespace

absl::StatusOr<std::vector<ArchivedImage>> ReadImageArchive(const fs::path& archive,
                                                            const fs::path& directory) {
  std::error_code error;
  fs::create_directories(directory, error);
  absl::Status status = RunProgram({"tar", "--extract", "--force-local", "--no-same-owner",
                                    "--file", archive, "--directory", directory},
                                   absl::Hours(1))
                            .status();
  std::vector<ArchiveEntry> entries;
  if (status.ok() && fs::exists(directory / "manifest.json", error)) {
    status = ReadMember(directory, "manifest.json", entries);
  } else if (status.ok() && fs::exists(directory / "index.json", error)) {
    status = AddOciEntries(directory, "index.json", {}, 0, entries);
  }
  if (!status.ok()) return status;
  if (entries.empty()) {
    return absl::InvalidArgumentError("it has no image; make it with `docker save`, not `export`");
  }
  std::vector<ArchivedImage> images;
  for (const ArchiveEntry& entry : entries) {
    STELE_TRY_ASSIGN(ArchivedImage image, ImageOfEntry(directory, entry));
    images.push_back(std::move(image));
  }
  return images;
}

}  // namespace stele::fleet
