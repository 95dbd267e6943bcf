#include "src/stele/fleet/image_files.h"

#include <fcntl.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/command/system/program.h"
#include "src/fleet/images/covered_files.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

// A member `.wh.NAME` removes NAME of the layers below, and `.wh..wh..opq` their whole directory.
void ApplyWhiteout(const fs::path& member, StringMap& files) {
  const std::string name = member.filename().string().substr(4);
  const std::string gone = name == ".wh..opq" ? member.parent_path() : member.parent_path() / name;
  files.erase(gone);
  files.erase(files.lower_bound(gone + "/"), files.lower_bound(gone + "0"));
}

absl::Status AddMembers(const fs::path& layer, const std::string& members, StringMap& files) {
  const fs::path top = layer.string() + "~files";
  const fs::path list = layer.string() + "~members";
  STELE_TRY(WriteAtomically(list, members));
  std::error_code error;
  fs::create_directory(top, error);
  // A device, or a hard link to a file elsewhere, ends it with 2 after it has unpacked the rest.
  const absl::StatusOr<std::string> said = StreamProgram(
      {"tar", "--extract", "--no-same-owner", "--no-same-permissions", "--same-order", "--file",
       layer, "--directory", top, "--no-recursion", "--verbatim-files-from", "--files-from", list},
      [](std::string_view /*output*/) { return absl::OkStatus(); }, /*tolerated_code=*/2);
  for (fs::recursive_directory_iterator next(top, error), end; !error && next != end;
       next.increment(error)) {
    if (!fs::is_regular_file(next->symlink_status())) continue;
    const Descriptor file(open(next->path().c_str(), O_RDONLY | O_CLOEXEC));
    if (file) files["/" / next->path().lexically_relative(top)] = FingerprintOf(file.get());
  }
  fs::remove_all(top, error);
  return said.status();
}

absl::Status AddLayer(const fs::path& layer, const Strings& directories, StringMap& files) {
  std::string listing;
  const absl::StatusOr<std::string> said = StreamProgram(
      {"tar", "--list", "--quoting-style=literal", "--file", layer}, [&](std::string_view output) {
        listing += output;
        return absl::OkStatus();
      });
  if (!said.ok()) return said.status();
  std::string members;
  for (const std::string& member : Strings(absl::StrSplit(listing, '\n', absl::SkipEmpty()))) {
    const fs::path path = (fs::path("/") / member).lexically_normal();
    const auto has_it = [&](const std::string& top) {
      return path.native().starts_with(top + "/");
    };
    if (path.filename().native().starts_with(".wh.")) {
      ApplyWhiteout(path, files);
    } else if (path.has_filename() && std::ranges::any_of(directories, has_it)) {
      files.erase(path);
      absl::StrAppend(&members, member, "\n");
    }
  }
  return members.empty() ? absl::OkStatus() : AddMembers(layer, members, files);
}

}  // namespace

absl::StatusOr<StringMap> FilesOfImage(const ArchivedImage& image, const Strings& directories) {
  STELE_TRY_ASSIGN(const ImageConfig config,
                   ParseImageConfig(ContentOf(image.parts.at(image.record.id))));
  StringMap files;
  for (const std::string& digest : config.layers) {
    STELE_TRY(AddLayer(image.parts.at(digest), directories, files));
  }
  return files;
}

}  // namespace stele::fleet
