#include "src/base/text/text_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/text/utf8.h"

namespace stele::text {
namespace {

absl::Status ReadFailure(int error) {
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kInvalidArgument,
          absl::StrCat("cannot be read: ", std::generic_category().message(error))};
}

// By the byte order mark, or by the zero bytes of a first character that is ASCII. Null for UTF-8.
const char* WideEncodingOf(std::string_view bytes) {
  if (bytes.size() < 4) return nullptr;
  if (bytes[0] == 0 && bytes[1] == 0) return "UTF-32BE";
  if (bytes[2] == 0 && bytes[3] == 0) return "UTF-32LE";
  if (bytes[0] == 0 || bytes.starts_with("\xfe\xff")) return "UTF-16BE";
  if (bytes[1] == 0 || bytes.starts_with("\xff\xfe")) return "UTF-16LE";
  return nullptr;
}

// The static programs cannot use iconv, whose converters are plugins of glibc.
absl::StatusOr<std::string> ToUtf8(std::string bytes) {
  const char* encoding = WideEncodingOf(bytes);
  if (encoding == nullptr) return bytes;
  const absl::Status failure = absl::InvalidArgumentError(
      absl::StrCat("cannot be read as ", encoding, " text; save it as UTF-8"));
  const size_t width = std::string_view(encoding).starts_with("UTF-16") ? 2 : 4;
  const bool is_big_endian = std::string_view(encoding).ends_with("BE");
  if (bytes.size() % width != 0) return failure;
  size_t at = 0;
  const auto next_unit = [&] {
    uint32_t unit = 0;
    for (size_t i = 0; i < width; ++i) {
      unit = unit << 8U | static_cast<uint8_t>(bytes[at + (is_big_endian ? i : width - 1 - i)]);
    }
    at += width;
    return unit;
  };
  std::string text;
  while (at < bytes.size()) {
    uint32_t code = next_unit();
    if (code >= 0xd800 && code < 0xe000) {  // must be the first half of a surrogate pair
      const uint32_t low = width == 2 && at < bytes.size() ? next_unit() : 0;
      if (code >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return failure;
      code = 0x10000 + ((code - 0xd800) << 10U) + (low - 0xdc00);
    }
    if (code > 0x10ffff) return failure;
    cli::AppendUtf8(code, text);
  }
  return text;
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
  if (text.ok()) text = ToUtf8(*std::move(text));
  if (!text.ok()) return text;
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
