#include "src/command/own_grants.h"

#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"
#include "src/client/resumption.h"

namespace stele::cli {
namespace {

// Empty if the file has no certificate with a common name.
std::string CommonNameIn(const std::string& path) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      file ? PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr) : nullptr, X509_free);
  std::array<char, 256> name = {};
  if (certificate) {
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate.get()), NID_commonName, name.data(),
                              name.size());
  }
  return name.data();
}

std::string UserOfToken(const std::string& token) {
  const std::vector<std::string> parts = absl::StrSplit(token, '.');
  std::string claims;
  if (parts.size() != 3 || !absl::WebSafeBase64Unescape(parts[1], &claims)) return "";
  text::Json json = text::Json::parse(claims, nullptr, /*allow_exceptions=*/false);
  return json.is_object() && json["username"].is_string() ? json["username"] : "";
}

}  // namespace

std::string OwnUser(const client::Caller& caller) {
  const client::ClientOptions& options = client::OptionsOf(caller);
  if (!options.auth_token.empty()) return UserOfToken(options.auth_token);
  return options.user.empty() ? CommonNameIn(options.tls.certificate_file) : options.user;
}

absl::StatusOr<std::vector<client::KeyRange>> ReadableRanges(const client::Caller& caller) {
  STELE_TRY_ASSIGN(const auto found, caller.client->UserGet(OwnUser(caller), caller.options));
  std::vector<client::KeyRange> ranges;
  for (const std::string& name : found.roles()) {
    if (name == "root") return std::vector{client::KeyRange::All()};
    STELE_TRY_ASSIGN(const auto role, caller.client->RoleGet(name, caller.options));
    for (const authpb::Permission& permission : role.perm()) {
      if (permission.permtype() == authpb::Permission::WRITE) continue;
      ranges.push_back({permission.key(), permission.range_end()});
    }
  }
  std::ranges::sort(ranges, {}, &client::KeyRange::key);
  return ranges;
}

std::vector<client::KeyRange> PartsWithin(const std::vector<client::KeyRange>& ranges,
                                          const client::KeyRange& whole) {
  const std::string zero(1, '\0');  // as an end, it stands for no end
  const auto end_of = [&zero](const client::KeyRange& range) {
    return range.end.empty() ? range.key + zero : range.end;
  };
  const auto is_before = [&zero](const std::string& a, const std::string& b) {
    return a != zero && (b == zero || a < b);
  };
  std::vector<client::KeyRange> parts;
  for (const client::KeyRange& range : ranges) {
    const std::string first = std::max({range.key, whole.key, zero});
    const std::string end = std::min(end_of(range), end_of(whole), is_before);
    if (end != zero && first >= end) continue;
    if (parts.empty() || (parts.back().end != zero && parts.back().end < first)) {
      parts.push_back({first, end});
    } else {
      parts.back().end = std::max(parts.back().end, end, is_before);
    }
  }
  return parts;
}

absl::StatusOr<std::vector<client::KeyRange>> ReadableParts(const client::Caller& caller,
                                                            const client::KeyRange& whole) {
  const auto ranges = ReadableRanges(caller);
  if (client::IsOutage(ranges.status())) return ranges.status();
  return PartsWithin(ranges.value_or(std::vector<client::KeyRange>()), whole);
}

}  // namespace stele::cli
