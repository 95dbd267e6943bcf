#include "src/server/gateway/json_splitter.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"

namespace stele::server {
namespace {

bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

}  // namespace

absl::Status JsonSplitter::Feed(std::string_view bytes, Deliver deliver) {
  std::size_t begin = 0;  // of what is not in object_ yet
  for (std::size_t i = 0; i < bytes.size() && !stopped_; ++i) {
    if (depth_ == 0) {
      begin = i + 1;
      if (IsSpace(bytes[i])) continue;
      if (bytes[i] != '{') {
        stopped_ = true;
        return absl::InvalidArgumentError("every message must be a JSON object");
      }
      begin = i;
    }
    const bool last = EndsWith(bytes[i]);
    if (object_.size() + (i + 1 - begin) > max_object_bytes_) {
      stopped_ = true;
      return absl::ResourceExhaustedError(
          absl::StrCat("a message of the request is larger than ", max_object_bytes_, " bytes"));
    }
    if (!last) continue;
    object_.Append(ToAbsl(bytes.substr(begin, i + 1 - begin)));
    begin = i + 1;
    if (!deliver(std::exchange(object_, absl::Cord()))) stopped_ = true;
  }
  if (depth_ > 0 && !stopped_) object_.Append(ToAbsl(bytes.substr(begin)));
  return absl::OkStatus();
}

bool JsonSplitter::EndsWith(char c) {
  if (in_string_) {
    if (escaped_) {
      escaped_ = false;
    } else if (c == '\\') {
      escaped_ = true;
    } else if (c == '"') {
      in_string_ = false;
    }
    return false;
  }
  switch (c) {
    case '"':
      in_string_ = true;
      return false;
    case '{':
    case '[':
      ++depth_;
      return false;
    case '}':
    case ']':
      return --depth_ == 0;
    default:
      return false;
  }
}

}  // namespace stele::server
