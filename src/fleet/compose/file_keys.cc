#include "src/fleet/compose/file_keys.h"

#include <sys/stat.h>

#include <algorithm>
#include <charconv>
#include <fstream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet::compose {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxEntries = 300;
constexpr char kOtherWays[] =
    "put it into the image, or on a host and mount it by its absolute path";

// Adds the file if it is a regular one. `left` is the number of bytes that may still be sent.
absl::Status AddFile(const fs::path& path, const std::string& name, size_t& left,
                     std::vector<File>& files) {
  struct stat about = {};
  if (stat(path.c_str(), &about) != 0 || !S_ISREG(about.st_mode)) {
    return absl::InvalidArgumentError("is not a regular file; " + std::string(kOtherWays));
  }
  if (std::cmp_greater(about.st_size, left)) {
    return absl::InvalidArgumentError(
        absl::StrCat("makes it more than the 256 KiB that are sent with a job; ", kOtherWays));
  }
  std::string bytes(static_cast<size_t>(about.st_size), '\0');
  std::ifstream stream(path, std::ios::binary);
  if (!stream.read(bytes.data(), std::ssize(bytes))) {
    return absl::InvalidArgumentError("cannot be read");
  }
  left -= bytes.size();
  files.push_back(
      {name, absl::Base64Escape(bytes), about.st_mode & 0777U, about.st_uid, about.st_gid});
  return absl::OkStatus();
}

// As YAML reads a number: octal after `0` or `0o`.
absl::StatusOr<int64_t> ParseFileMode(const std::string& text) {
  const absl::string_view digits = absl::StripPrefix(text, "0o");
  int64_t mode = 0;
  const auto [end, error] =
      std::from_chars(digits.begin(), digits.end(), mode, text.starts_with('0') ? 8 : 10);
  if (error == std::errc() && end == digits.end() && mode >= 0 && mode <= 0777) return mode;
  return absl::InvalidArgumentError(Quoted(text) + " must be a mode such as 0440");
}

std::vector<File> ReadDefinition(const Setting& definition) {
  Section keys(definition);
  keys["name"].Text();
  keys.Ignore({"labels"}, "it has no use in a fleet");
  keys.Refuse({"external", "driver", "driver_opts", "template_driver"},
              "give its value with `file` or `environment`");
  std::optional<std::string> content = keys["content"].Text();
  if (const std::optional<std::string> variable = keys["environment"].Text()) {
    const StringMap& variables = definition.source().variables;
    if (variables.contains(*variable)) content = variables.at(*variable);
    if (!content) {
      keys["environment"].Error(absl::StrCat("variable ", Quoted(*variable), " is not set"));
    }
  }
  if (const std::optional<std::string> file = keys["file"].Text()) {
    const fs::path path = keys["file"].PathTo(*file);
    std::error_code error;
    if (!fs::exists(path, error)) keys["file"].Error(Quoted(path.string()) + " does not exist");
    return keys["file"].Checked(ReadFilesAt(path)).value_or(FileSet()).files;
  }
  if (content) return {{"", absl::Base64Escape(*content)}};
  if (!keys["environment"].present() && !keys["external"].present()) {
    definition.Error("needs `file`, `environment` or `content`");
  }
  return {};
}

void ReadReference(const Setting& item, const Definitions& definitions, bool is_secret,
                   ContainerSpec& spec) {
  std::string source = item.node().text;
  std::string target;
  File like;
  if (item.is_map()) {
    Section keys(item);
    keys["source"].Read(source);
    keys["target"].Read(target);
    keys["uid"].Read(like.uid);
    keys["gid"].Read(like.gid);
    like.mode = keys["mode"].Parse(ParseFileMode).value_or(like.mode);
  }
  const auto definition = definitions.find(source);
  if (definition == definitions.end()) {
    return item.Error(absl::StrCat(Quoted(source), " is not defined under the top-level key `",
                                   is_secret ? "secrets`" : "configs`"));
  }
  const fs::path top = is_secret ? "/run/secrets" : "/";
  FileSet& set =
      spec.files.emplace_back(FileSet{(top / (target.empty() ? source : target)).lexically_normal(),
                                      ReadDefinition(definition->second)});
  for (File& file : set.files) {
    const bool may_run = (file.mode & 0100) != 0 && !item.At("mode").present();
    file = {file.path, file.data, may_run ? 0555 : like.mode,
            like.uid,  like.gid,  is_secret ? kUnsealed : ""};
  }
}

}  // namespace

absl::StatusOr<FileSet> ReadFilesAt(const fs::path& path, const Strings& skipped) {
  FileSet set;
  size_t left = kMaxFileBytes;
  const auto problem = [](const fs::path& file, absl::string_view text) {
    return absl::InvalidArgumentError(absl::StrCat(Quoted(file.string()), " ", text));
  };
  const auto add = [&](const fs::path& file, const std::string& name) {
    if (struct stat about = {}; stat(file.c_str(), &about) == 0 && S_ISDIR(about.st_mode)) {
      set.directories.push_back({name, "", about.st_mode & 07777U, about.st_uid, about.st_gid});
      return absl::OkStatus();
    }
    if (IsAmong(file, skipped)) {
      set.files.push_back({name, ""});
      return absl::OkStatus();
    }
    const absl::Status added = AddFile(file, name, left, set.files);
    return added.ok() ? added : problem(file, added.message());
  };
  std::error_code error;
  if (!fs::exists(path, error) && !error) return set;
  STELE_TRY(add(path, ""));
  if (set.directories.empty()) return set;
  size_t entries = 0;
  for (fs::recursive_directory_iterator next(path, fs::directory_options::follow_directory_symlink,
                                             error);
       !error && next != fs::recursive_directory_iterator(); next.increment(error)) {
    if (++entries > kMaxEntries) {
      return problem(
          path, absl::StrCat("has more than the 300 files that are sent with a job; ", kOtherWays));
    }
    if (IsAmong(next->path(), skipped)) next.disable_recursion_pending();
    STELE_TRY(add(next->path(), next->path().lexically_relative(path)));
  }
  if (error) return problem(path, "cannot be read: " + error.message());
  std::ranges::sort(set.files, {}, &File::path);
  std::ranges::sort(set.directories, {}, &File::path);
  return set;
}

void ReadSecretsAndConfigs(Section& service, const Project& project, ContainerSpec& spec) {
  for (const Setting& item : service["secrets"].Items()) {
    ReadReference(item, project.secrets, true, spec);
  }
  for (const Setting& item : service["configs"].Items()) {
    ReadReference(item, project.configs, false, spec);
  }
}

}  // namespace stele::fleet::compose
