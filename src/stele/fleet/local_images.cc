#include "src/stele/fleet/local_images.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/status_macros.h"
#include "src/command/child_program.h"
#include "src/command/exit_status.h"
#include "src/command/system/files.h"
#include "src/command/system/program.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr char kScratchPrefix[] = "stele-images-";

absl::Status ImageFailure(const std::string& what, const absl::Status& status) {
  return cli::Failure(
      cli::kExitError,
      Printable(absl::StrCat(what, ": ", absl::StrReplaceAll(status.message(), {{"\n", "; "}}))));
}

// Its output is progress, and must not mix with the command's own.
absl::Status RunAloud(const Strings& words, const Strings& variables) {
  const auto program = cli::ChildProgram::Start(words, variables, {.writes_to_errors = true});
  return program.ok() ? program->Wait() : program.status();
}

// A directory is locked until its command ends, so these were left by one that was interrupted.
void RemoveAbandoned(const fs::path& parent) {
  std::error_code error;
  for (const fs::directory_entry& each : fs::directory_iterator(parent, error)) {
    if (!each.path().filename().string().starts_with(absl::StrCat(kScratchPrefix, getuid(), "-"))) {
      continue;
    }
    const Descriptor lock(open(each.path().c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (lock && !fs::is_empty(each, error) && flock(lock.get(), LOCK_EX | LOCK_NB) == 0) {
      fs::remove_all(each, error);
    }
  }
}

}  // namespace

LocalImages::~LocalImages() {
  if (std::error_code ignored; !directory_.empty()) fs::remove_all(directory_, ignored);
}

void LocalImages::Register(cli::FlagSet& flags) {
  flags.Add(
      "builder", &builder_,
      "docker, podman or buildah, or its path (or STELE_BUILDER; default: the first that works)");
}

bool LocalImages::Is(const char* builder) const {
  return fs::path(builder_).filename().string().starts_with(builder);
}

absl::Status LocalImages::ChooseBuilder() {
  const char* chosen = std::getenv("STELE_BUILDER");  // NOLINT(concurrency-mt-unsafe)
  if (builder_.empty() && chosen != nullptr) builder_ = chosen;
  std::string failures;
  for (const char* program : {"docker", "podman", "buildah"}) {
    if (!builder_.empty() || !IsInstalled(program)) continue;
    const absl::Status works = RunProgram({program, "version"}, absl::Seconds(30)).status();
    if (works.ok()) builder_ = program;
    absl::StrAppend(&failures, "\n", program, ": ", Printable(std::string(works.message())));
  }
  if (!builder_.empty()) return absl::OkStatus();
  return cli::Failure(cli::kExitError,
                      "this needs a working docker, podman or buildah on this machine; without "
                      "one, send an archive with `stele fleet push --archive FILE`" +
                          failures);
}

absl::StatusOr<fs::path> LocalImages::NewPath() {
  if (directory_.empty()) {
    // Images are often too large for a /tmp in memory.
    const char* chosen = std::getenv("TMPDIR");  // NOLINT(concurrency-mt-unsafe)
    const fs::path parent = chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
    RemoveAbandoned(parent);
    std::string path = fs::absolute(parent) / absl::StrCat(kScratchPrefix, getuid(), "-XXXXXX");
    if (mkdtemp(path.data()) == nullptr) {
      return ImageFailure("set TMPDIR", SystemError("cannot write to " + parent.string()));
    }
    directory_ = path;
    lock_ = Descriptor(open(path.c_str(), O_DIRECTORY | O_CLOEXEC));
    flock(lock_.get(), LOCK_EX);
  }
  return directory_ / absl::StrCat(++paths_);
}

absl::StatusOr<ArchivedImage> LocalImages::Build(const ImageBuild& build) {
  STELE_TRY(ChooseBuilder());
  STELE_TRY(ValidateImageName(build.image));
  // Another build may take the name at any moment, and with Docker's containerd store the ID that a
  // build reports does not always name an image. So the image is exported by a tag of its own.
  const std::string own_tag = "localhost/stele-build:" + NewTicketSecret().substr(0, 16);
  Strings words = {builder_, "build", "--tag=" + build.image, "--tag=" + own_tag};
  // Otherwise they drop HEALTHCHECK, and give the same source a new ID each time.
  if (Is("podman") || Is("buildah")) words.insert(words.end(), {"--format=docker", "--layers"});
  words.insert(words.end(), build.flags.begin(), build.flags.end());
  if (!build.dockerfile_text.empty()) {
    STELE_TRY_ASSIGN(const fs::path file, NewPath());
    STELE_TRY(WriteAtomically(file, build.dockerfile_text));
    words.push_back("--file=" + file.string());
  } else if (!build.dockerfile.empty()) {
    words.push_back("--file=" + build.dockerfile);
  }
  words.push_back(build.context);
  std::fprintf(stderr, "%s: building with %s\n", build.image.c_str(), builder_.c_str());
  const absl::Status built = RunAloud(words, build.variables);
  if (!built.ok()) return ImageFailure("nothing is deployed; cannot build " + build.image, built);
  absl::StatusOr<ArchivedImage> image = Save(own_tag, build.image);
  RunProgram({builder_, "rmi", own_tag}, absl::Minutes(1)).IgnoreError();
  return image;
}

absl::StatusOr<ArchivedImage> LocalImages::Export(const std::string& name) {
  STELE_TRY(ValidateImageName(name));
  STELE_TRY(ChooseBuilder());
  // Without a tag, Docker would save all images of the repository.
  const bool has_tag = name.find(':', name.rfind('/') + 1) != std::string::npos;
  return Save(has_tag ? name : name + ":latest", name);
}

absl::StatusOr<ArchivedImage> LocalImages::Save(const std::string& source,
                                                const std::string& name) {
  STELE_TRY_ASSIGN(const fs::path archive, NewPath());
  std::fprintf(stderr, "%s: exporting\n", name.c_str());
  const Strings words =
      Is("buildah") ? Strings{builder_, "push", source, "docker-archive:" + archive.string()}
                    : Strings{builder_, "save", "--output=" + archive.string(), source};
  const absl::Status saved = RunProgram(words, absl::Hours(1)).status();
  if (!saved.ok()) return ImageFailure(absl::StrCat(builder_, " cannot export ", name), saved);
  absl::StatusOr<std::vector<ArchivedImage>> images = Read(archive, name);
  unlink(archive.c_str());
  if (!images.ok()) return images.status();
  return std::move(images->front());
}

absl::StatusOr<std::vector<ArchivedImage>> LocalImages::Read(const std::string& archive,
                                                             const std::string& name) {
  STELE_TRY_ASSIGN(const fs::path directory, NewPath());
  if (archive == "-") return cli::Failure(cli::kExitBadArguments, "--archive needs a file");
  absl::StatusOr<std::vector<ArchivedImage>> found = ReadImageArchive(archive, directory);
  if (!found.ok()) return ImageFailure("cannot read the archive " + archive, found.status());
  const auto lacks_name = [&name](const ArchivedImage& image) {
    return !std::ranges::contains(image.names, CanonicalImageName(name), CanonicalImageName);
  };
  if (!std::ranges::all_of(*found, lacks_name)) std::erase_if(*found, lacks_name);
  std::vector<ArchivedImage> images;
  std::set<std::string> names;
  for (const ArchivedImage& image : *found) {
    const Strings own = name.empty() ? image.names : Strings{name};
    if (own.empty()) {
      return cli::Failure(cli::kExitError, "the archive does not name its image; add a name");
    }
    for (const std::string& each : own) {
      STELE_TRY(ValidateImageName(each));
      images.emplace_back(image).record.name = CanonicalImageName(each);
      if (names.insert(images.back().record.name).second) continue;
      return cli::Failure(cli::kExitError,
                          absl::StrCat("the archive has several images, and not exactly one is ",
                                       each, "; save one image, of one platform"));
    }
  }
  return images;
}

}  // namespace stele::fleet
