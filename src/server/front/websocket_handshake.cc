#include "src/server/front/websocket_handshake.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::server {
namespace {

// Returns at least one item, which may be empty.
std::vector<std::string> FieldItems(const RequestHead& head, std::string_view name,
                                    char separator) {
  std::vector<std::string> items =
      absl::StrSplit(FindField(head.fields, name).value_or(""), separator);
  for (std::string& item : items) absl::StripAsciiWhitespace(&item);
  return items;
}

bool FieldLists(const RequestHead& head, std::string_view name, const char* wanted) {
  return std::ranges::any_of(FieldItems(head, name, ','), [wanted](const std::string& item) {
    return absl::EqualsIgnoreCase(item, wanted);
  });
}

// Whether the caller is no page, a page of this very host, or one that --cors lists by name.
bool HasKnownOrigin(const RequestHead& head, const HttpAccess& access, bool secure) {
  const std::optional<std::string> origin = FindField(head.fields, "origin");
  return !origin || *origin == "https://" + head.authority ||
         (!secure && *origin == "http://" + head.authority) ||
         std::ranges::contains(access.cors_origins, *origin);
}

std::string TokenInCookie(const RequestHead& head) {
  for (absl::string_view cookie : FieldItems(head, "cookie", ';')) {
    if (absl::ConsumePrefix(&cookie, "token=")) {
      return std::string(absl::StripSuffix(absl::StripPrefix(cookie, "\""), "\""));
    }
  }
  return "";
}

std::string AnswerToKey(const std::string& key) {
  const std::string text = key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest = {};
  EVP_Digest(text.data(), text.size(), digest.data(), nullptr, EVP_sha1(), nullptr);
  return absl::Base64Escape(std::string(digest.begin(), digest.end()));
}

}  // namespace

bool AsksForWebSocket(const RequestHead& head) {
  return head.method == "GET" && FieldLists(head, "upgrade", "websocket") &&
         FieldLists(head, "connection", "upgrade");
}

std::optional<WebSocketHandshake> AcceptWebSocket(const Http1Head& upgrade,
                                                  const HttpAccess& access, bool secure,
                                                  HttpResponse* refusal) {
  const RequestHead& head = upgrade.head;
  const std::string key = FindField(head.fields, "sec-websocket-key").value_or("");
  if (key.empty() || !FieldLists(head, "sec-websocket-version", "13") || upgrade.chunked ||
      upgrade.content_length > 0) {
    refusal->status = 400;
    refusal->headers.emplace_back("Sec-WebSocket-Version", "13");
    refusal->body = "stele: a WebSocket request needs a key, version 13 and no body\n";
    return std::nullopt;
  }
  // Browsers do not apply CORS to WebSocket.
  const bool is_known = HasKnownOrigin(head, access, secure);
  if (!is_known && !std::ranges::contains(access.cors_origins, "*")) {
    refusal->status = 403;
    refusal->body = "stele: the origin of the request is not in --cors\n";
    return std::nullopt;
  }
  // A browser sends its cookies on behalf of any page.
  std::string token = is_known ? TokenInCookie(head) : "";
  const std::vector<std::string> protocols = FieldItems(head, "sec-websocket-protocol", ',');
  const bool is_bearer = protocols.front() == "Bearer";
  if (token.empty() && is_bearer && protocols.size() > 1) token = protocols[1];

  WebSocketHandshake handshake = {
      .request = head,
      .response = absl::StrCat(
          "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n",
          is_bearer ? "Sec-WebSocket-Protocol: Bearer\r\n" : "",
          "Sec-WebSocket-Accept: ", AnswerToKey(key), "\r\n\r\n")};
  handshake.request.method = "POST";
  // The first field of a name counts, and a browser may add the credentials of a proxy.
  handshake.request.fields.clear();
  if (!token.empty()) handshake.request.Add("authorization", token);
  handshake.request.fields += head.fields;
  return handshake;
}

}  // namespace stele::server
