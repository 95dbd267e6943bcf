#include "src/features/backup/archive/s3_listing.h"

#include <expat.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <memory>
#include <optional>
#include <utility>

namespace stele::archive {
namespace {

// The texts of all elements, by paths such as "/Error/Code".
using XmlTexts = std::map<std::string, std::vector<std::string>>;

constexpr char kKeyPath[] = "/ListBucketResult/Contents/Key";
constexpr char kClassPath[] = "/ListBucketResult/Contents/StorageClass";

std::optional<XmlTexts> ParseXml(std::string_view xml) {
  struct State {
    std::string path;
    std::string text;
    XmlTexts texts;
  } state;
  const std::unique_ptr<XML_ParserStruct, decltype(&XML_ParserFree)> parser(
      XML_ParserCreate(nullptr), XML_ParserFree);
  if (parser == nullptr) return std::nullopt;
  XML_SetUserData(parser.get(), &state);
  XML_SetElementHandler(
      parser.get(),
      [](void* data, const char* name, const char** /*attributes*/) {
        State& at = *static_cast<State*>(data);
        at.path.append("/").append(name);
        at.text.clear();
      },
      [](void* data, const char* /*name*/) {
        State& at = *static_cast<State*>(data);
        if (at.path.size() < 256) at.texts[at.path].push_back(std::exchange(at.text, {}));
        // The class is optional, and must keep the position of its key.
        if (at.path == "/ListBucketResult/Contents") {
          at.texts[kClassPath].resize(at.texts[kKeyPath].size());
        }
        at.path.erase(at.path.rfind('/'));
      });
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const char* text, int size) {
    static_cast<State*>(data)->text.append(text, static_cast<std::size_t>(size));
  });
  if (XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), 1) != XML_STATUS_OK) {
    return std::nullopt;
  }
  return std::move(state.texts);
}

std::string FirstText(XmlTexts& texts, const std::string& path) {
  return texts[path].empty() ? "" : texts[path].front();
}

}  // namespace

absl::StatusOr<S3Listing> ParseS3Listing(std::string_view xml) {
  std::optional<XmlTexts> texts = ParseXml(xml);
  if (!texts || !texts->contains("/ListBucketResult")) {
    return absl::UnavailableError("the response is not a bucket listing; check --s3-endpoint");
  }
  S3Listing listing;
  listing.keys = std::move((*texts)[kKeyPath]);
  const std::vector<std::string>& classes = (*texts)[kClassPath];
  for (std::size_t i = 0; i < std::min(classes.size(), listing.keys.size()); ++i) {
    if (classes[i] == "GLACIER" || classes[i] == "DEEP_ARCHIVE") {
      listing.cold_keys.push_back(listing.keys[i]);
    }
  }
  listing.folders = std::move((*texts)["/ListBucketResult/CommonPrefixes/Prefix"]);
  if (FirstText(*texts, "/ListBucketResult/IsTruncated") != "true") return listing;
  listing.next_token = FirstText(*texts, "/ListBucketResult/NextContinuationToken");
  if (!listing.next_token.empty()) return listing;
  return absl::UnavailableError("the server does not support ListObjectsV2");
}

std::string XmlText(std::string_view xml, const std::string& path) {
  std::optional<XmlTexts> texts = ParseXml(xml);
  return texts ? FirstText(*texts, path) : "";
}

std::string S3ErrorCode(std::string_view xml) {
  const std::string code = XmlText(xml, "/Error/Code").substr(0, 64);
  return std::ranges::all_of(code, [](unsigned char c) { return std::isalnum(c) != 0; }) ? code
                                                                                         : "";
}

}  // namespace stele::archive
