#include "src/fleet/compose/source_folders.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "src/base/text/text_file.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

bool IsProgramFile(const std::filesystem::path& file) {
  return IsAmong(file.extension(),
                 {".c",   ".cc",   ".cpp", ".cs",  ".css",    ".ex",  ".go",  ".html",
                  ".jar", ".java", ".js",  ".jsx", ".kt",     ".lua", ".mjs", ".php",
                  ".pl",  ".py",   ".rb",  ".rs",  ".svelte", ".ts",  ".tsx", ".vue"});
}

namespace {

std::set<std::filesystem::path> SourceFilesIn(const std::string& folder) {
  std::set<std::filesystem::path> files;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator
           next(folder, std::filesystem::directory_options::skip_permission_denied, error),
       end;
       !error && next != end; next.increment(error)) {
    const std::string name = next->path().filename();
    const bool is_compose_file = name.find("compose.") != std::string::npos &&
                                 (name.ends_with(".yaml") || name.ends_with(".yml"));
    if (name.starts_with('.') || name == "__pycache__" || is_compose_file) {
      next.disable_recursion_pending();
    } else if (std::error_code ignored; next->is_regular_file(ignored)) {
      files.insert(next->path());
    }
  }
  return files;
}

}  // namespace

bool IsSourceOf(const ImageBuild& build, const std::string& folder) {
  const std::string context = WithoutTrailingSlash(build.context) + "/";
  return context.starts_with(folder + "/") ||
         (folder.starts_with(context) && std::ranges::any_of(SourceFilesIn(folder), IsProgramFile));
}

std::string SourceDigest(const std::string& folder) {
  constexpr size_t kMaxReadMiB = 4;  // of a larger file, only the size counts
  std::string digest;
  for (const std::filesystem::path& file : SourceFilesIn(folder)) {
    std::error_code ignored;
    digest = Sha256Hex(absl::StrCat(digest, file.lexically_relative(folder).string(), "/",
                                    std::filesystem::file_size(file, ignored), "/",
                                    text::ReadBytes(file, kMaxReadMiB).value_or("")));
  }
  return digest;
}

}  // namespace stele::fleet
