#include "src/fleet/compose/build_order.h"

#include <algorithm>
#include <functional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/text_file.h"
#include "src/fleet/model/image.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

// For each canonical name of an image, those that come before it.
using ImageGraph = std::map<std::string, Strings>;

// The words of its flags and its Dockerfile that may be images.
Strings ImagesNamedBy(const ImageBuild& build) {
  Strings names;
  const auto add = [&names](absl::string_view text) {
    for (const absl::string_view word :
         absl::StrSplit(text, absl::ByAnyChar(" \t\r=,\"'"), absl::SkipEmpty())) {
      names.push_back(CanonicalImageName(std::string(absl::StripPrefix(word, "docker-image://"))));
    }
  };
  for (const std::string& flag : build.flags) {
    if (flag.starts_with("--build-")) add(flag);
  }
  std::string dockerfile = build.dockerfile_text;
  for (const std::string& path :
       {build.dockerfile, build.context + "/Dockerfile", build.context + "/Containerfile"}) {
    if (dockerfile.empty() && !path.empty()) dockerfile = text::ReadTextFile(path).value_or("");
  }
  for (absl::string_view line : absl::StrSplit(dockerfile, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    const std::string lower = absl::AsciiStrToLower(line);
    if (lower.starts_with("from") || lower.starts_with("arg")) {
      add(line.substr(0, lower.find(" as ")));
    } else if (const size_t from = lower.find("from=");
               from != std::string::npos && lower[0] != '#') {
      add(line.substr(from, lower.find_first_of(" ,", from) - from));
    }
  }
  return names;
}

void SortBuilds(ImageGraph earlier, std::vector<ImageBuild>& builds) {
  std::vector<ImageBuild> sorted;
  std::set<std::string> seen;
  const std::function<void(const std::string&)> add = [&](const std::string& image) {
    if (!seen.insert(image).second) return;
    for (const std::string& other : earlier[image]) add(other);
    for (const ImageBuild& build : builds) {
      if (CanonicalImageName(build.image) == image) sorted.push_back(build);
    }
  };
  for (const ImageBuild& build : builds) add(CanonicalImageName(build.image));
  builds = std::move(sorted);
}

}  // namespace

void OrderBuilds(ComposeFile& file) {
  if (file.builds.size() < 2) return;
  StringMap images;
  for (const JobRequest& job : file.jobs) {
    images[job.name] = CanonicalImageName(job.spec.container.image);
  }
  ImageGraph awaited;
  for (const JobRequest& job : file.jobs) {
    for (const Dependency& each : job.spec.after) {
      awaited[images[job.name]].push_back(images[each.job]);
    }
  }
  SortBuilds(awaited, file.builds);
  ImageGraph named;
  for (const ImageBuild& build : file.builds) {
    named[CanonicalImageName(build.image)] = ImagesNamedBy(build);
  }
  SortBuilds(named, file.builds);
}

}  // namespace stele::fleet::compose
