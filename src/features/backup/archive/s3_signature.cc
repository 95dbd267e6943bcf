#include "src/features/backup/archive/s3_signature.h"

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/base/sha256.h"
#include "src/features/backup/archive/hmac.h"

namespace stele::archive {

std::string UriEncoded(std::string_view text, bool keeps_slashes) {
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || std::string_view("-._~").find(c) != std::string_view::npos ||
        (c == '/' && keeps_slashes)) {
      encoded += c;
    } else {
      absl::StrAppendFormat(&encoded, "%%%02X", byte);
    }
  }
  return encoded;
}

std::vector<std::string> SignedHeaders(RequestToSign request, const S3Credentials& keys,
                                       const std::string& region, absl::Time now) {
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string day = time.substr(0, time.find('T'));
  // With the real hash, the server refuses a body that was damaged on its way.
  const std::string body_hash = absl::BytesToHexString(Sha256Of(request.body));
  request.headers["x-amz-content-sha256"] = body_hash;
  request.headers["x-amz-date"] = time;
  if (!keys.session_token.empty()) request.headers["x-amz-security-token"] = keys.session_token;
  std::string canonical =
      absl::StrCat(request.method, "\n", request.path, "\n", request.query, "\n");
  std::string names;
  std::vector<std::string> lines;
  for (const auto& [name, value] : request.headers) {
    absl::StrAppend(&canonical, name, ":", value, "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
    lines.push_back(absl::StrCat(name, ": ", value));
  }
  absl::StrAppend(&canonical, "\n", names, "\n", body_hash);
  const std::string scope = absl::StrCat(day, "/", region, "/", request.service, "/aws4_request");
  const std::string key =
      HmacOf(HmacOf(HmacOf(HmacOf("AWS4" + keys.secret_key, day), region), request.service),
             "aws4_request");
  const std::string signature =
      HmacOf(key, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope, "\n",
                               absl::BytesToHexString(Sha256Of(canonical))));
  lines.push_back(absl::StrCat("Authorization: AWS4-HMAC-SHA256 Credential=", keys.access_key, "/",
                               scope, ", SignedHeaders=", names,
                               ", Signature=", absl::BytesToHexString(signature)));
  return lines;
}

}  // namespace stele::archive
