#include "src/stele/console/access_calls.h"

#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace stele::console {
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

absl::StatusOr<std::vector<client::KeyRange>> ReadableRanges(const client::Caller& caller,
                                                             const std::string& user) {
  const auto found = caller.client->UserGet(user, caller.options);
  if (!found.ok()) return found.status();
  std::vector<client::KeyRange> ranges;
  for (const std::string& name : found->roles()) {
    if (name == "root") return std::vector{client::KeyRange::All()};
    const auto role = caller.client->RoleGet(name, caller.options);
    if (!role.ok()) return role.status();
    for (const authpb::Permission& permission : role->perm()) {
      if (permission.permtype() == authpb::Permission::WRITE) continue;
      ranges.push_back({permission.key(), permission.range_end()});
    }
  }
  std::ranges::sort(ranges, {}, &client::KeyRange::key);
  return ranges;
}

}  // namespace

Answer ReadAccess(const client::Caller& caller, const cli::GlobalFlags& flags) {
  constexpr int kKeysOfRange = 20;
  Json answer = {{"is_restricted", false}, {"prefixes", Json::array()}, {"keys", Json::array()}};
  const std::string user =
      flags.user.empty() && !flags.cert.empty() ? CommonNameIn(flags.cert) : flags.user;
  if (user.empty()) return answer;
  // Some releases of etcd tell only the root role, and only if authentication is on.
  const auto auth = caller.client->AuthStatus(caller.options);
  if (auth.ok() && !auth->enabled()) return answer;
  const absl::StatusOr<std::vector<client::KeyRange>> ranges = ReadableRanges(caller, user);
  if (!ranges.ok()) return ranges.status();
  std::vector<std::string> prefixes;
  std::set<std::string> keys;
  for (const client::KeyRange& range : *ranges) {
    const client::KeyRange all = client::KeyRange::All();
    if (range.key <= all.key && range.end == all.end) return answer;
    if (range.end.empty()) {
      keys.insert(range.key);
    } else if (range.end == client::PrefixRangeEnd(range.key)) {
      if (prefixes.empty() || !range.key.starts_with(prefixes.back())) {
        prefixes.push_back(range.key);
      }
    } else {
      const auto read = caller.client->Range(
          client::GetOf(range, {.limit = kKeysOfRange, .keys_only = true}), caller.options);
      if (!read.ok()) return read.status();
      for (const mvccpb::KeyValue& kv : read->kvs()) keys.insert(kv.key());
    }
  }
  answer["is_restricted"] = true;
  for (const std::string& prefix : prefixes) {
    answer["prefixes"].push_back(Encoded(prefix));
    std::erase_if(keys, [&prefix](const std::string& key) { return key.starts_with(prefix); });
  }
  for (const std::string& key : keys) answer["keys"].push_back(Encoded(key));
  return answer;
}

}  // namespace stele::console
