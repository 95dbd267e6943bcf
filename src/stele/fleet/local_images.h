// Images on the machine that deploys: built or exported by its Docker, podman or buildah, or read
// from an archive. Errors are ready to be returned from a command.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "src/base/descriptor.h"
#include "src/command/flags.h"
#include "src/fleet/compose/compose.h"
#include "src/stele/fleet/image_archive.h"

namespace stele::fleet {

// The files of the results last as long as this object.
class LocalImages {
 public:
  LocalImages() = default;
  ~LocalImages();
  LocalImages(const LocalImages&) = delete;
  LocalImages& operator=(const LocalImages&) = delete;

  void Register(cli::FlagSet& flags);

  // Each result has its canonical name in `record`.
  absl::StatusOr<ArchivedImage> Build(const ImageBuild& build);
  absl::StatusOr<ArchivedImage> Export(const std::string& name);
  // One for each name in the archive, or else its only image as `name`.
  absl::StatusOr<std::vector<ArchivedImage>> Read(const std::string& archive,
                                                  const std::string& name);

 private:
  absl::Status ChooseBuilder();
  bool Is(const char* builder) const;
  // `source` is a tagged name in the builder.
  absl::StatusOr<ArchivedImage> Save(const std::string& source, const std::string& name);
  // It does not exist yet.
  absl::StatusOr<std::filesystem::path> NewPath();

  std::string builder_;
  std::filesystem::path directory_;
  Descriptor lock_;
  int paths_ = 0;
};

}  // namespace stele::fleet
