#include "src/base/text/text_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace stele::text {
namespace {

absl::Status ReadFailure(int error) {
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kInvalidArgument,
          absl::StrCat("cannot be read: ", std::generic_category().message(error))};
}

}  // namespace

absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t mebibytes_max) {
  std::FILE* file = path == "-" ? stdin : std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return ReadFailure(errno);
  const size_t bytes_max = mebibytes_max << 20U;
  std::string bytes;
  std::array<char, 1U << 16U> piece;
  while (bytes.size() <= bytes_max && std::feof(file) == 0 && std::ferror(file) == 0) {
    bytes.append(piece.data(), std::fread(piece.data(), 1, piece.size(), file));
  }
  const int error = std::ferror(file) != 0 ? errno : 0;
  if (file != stdin) std::fclose(file);
  if (error != 0) return ReadFailure(error);
  if (bytes.size() <= bytes_max) return bytes;
  return absl::InvalidArgumentError(absl::StrCat("is larger than ", mebibytes_max, " MiB"));
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t mebibytes_max) {
  absl::StatusOr<std::string> text = ReadBytes(path, mebibytes_max);
  if (!text.ok()) return text;
  if (text->contains('\0')) {
    return absl::InvalidArgumentError("has zero bytes, as UTF-16 does; save it as UTF-8");
  }
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  while (text->starts_with(kByteOrderMark)) text->erase(0, kByteOrderMark.size());
  absl::StrReplaceAll({{"\r\n", "\n"}, {"\r", "\n"}}, &*text);
  // YAML forbids these, and yaml-cpp takes some of them for the end of the file.
  const auto control = std::ranges::find_if(
      *text, [](unsigned char c) { return c < ' ' && c != '\n' && c != '\t'; });
  if (control == text->end()) return text;
  return absl::InvalidArgumentError(absl::StrCat("has a control character in line ",
                                                 1 + std::count(text->begin(), control, '\n'),
                                                 "; remove it, or save the file as plain text"));
}

}  // namespace stele::text
