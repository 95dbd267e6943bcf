#include "src/fleet/store/tls_records.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "src/command/system/ipv4.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {

template <typename Visitor>
void Fields(Visitor& field, TlsSettings& settings) {
  field("acme", settings.acme);
  field("email", settings.email);
  field("acme_ca", settings.acme_ca);
  field("key_id", settings.key_id);
  field("trusted_proxies", settings.trusted_proxies);
  field("proxy_protocol", settings.proxy_protocol);
}

template <typename Visitor>
void Fields(Visitor& field, SealedKey& key) {
  field("data", key.data);
  field("key_id", key.key_id);
}

template <typename Visitor>
void Fields(Visitor& field, Certificate& certificate) {
  field("chain", certificate.chain);
  field("key", certificate.key);
  field("acme", certificate.acme);
  field("not_before", certificate.not_before);
  field("not_after", certificate.not_after);
  field("renew_at", certificate.renew_at);
}

template <typename Visitor>
void Fields(Visitor& field, Order& order) {
  field("host", order.host);
  field("thumbprint", order.thumbprint);
  field("attempts", order.attempts);
  field("running", order.is_running);
  field("problem", order.problem);
  field("pause", order.pause);
  field("retry_at", order.retry_at);
}

namespace {

bool HasOnly(const std::string& text, std::string_view punctuation) {
  return std::ranges::all_of(text, [punctuation](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           punctuation.find(c) != std::string_view::npos;
  });
}

absl::Status CheckTlsRecord(const Certificate& /*certificate*/) { return absl::OkStatus(); }

// It goes into the proxy's configuration.
absl::Status CheckTlsRecord(const Order& order) {
  if (HasOnly(order.thumbprint, "-_") && order.thumbprint.size() == 43) return absl::OkStatus();
  return absl::InvalidArgumentError("thumbprint must be 32 bytes in Base64 for URLs");
}

template <typename Record>
absl::Status ApplyByDomain(std::map<std::string, Record>& records, std::string_view prefix,
                           const Entry& entry) {
  if (!entry.key.starts_with(prefix)) return absl::OkStatus();
  const std::string name = entry.key.substr(prefix.size());
  records.erase(name);
  if (!entry.value) return absl::OkStatus();
  absl::StatusOr<Record> record = DecodeRecord<Record>(*entry.value);
  absl::Status status = record.ok() ? CheckTlsRecord(*record) : record.status();
  status.Update(ValidateDomainName(name));
  if (status.ok()) (records[name] = *std::move(record)).mod_revision = entry.mod_revision;
  return status;
}

}  // namespace

absl::Status TlsRecords::Apply(const Entry& entry) {
  revisions.erase(entry.key);
  if (entry.value) revisions[entry.key] = entry.mod_revision;
  absl::Status status = ApplyByDomain(certificates, kCertificatesPrefix, entry);
  status.Update(ApplyByDomain(orders, kOrdersPrefix, entry));
  if (entry.key != kTlsSettingsKey) return status;
  settings.reset();
  if (!entry.value) return status;
  const absl::StatusOr<TlsSettings> decoded = DecodeRecord<TlsSettings>(*entry.value);
  status = decoded.ok() ? Validate(*decoded) : decoded.status();
  if (status.ok()) settings = *decoded;
  return status;
}

int64_t TlsRecords::RevisionOf(const std::string& key) const {
  return revisions.contains(key) ? revisions.at(key) : 0;
}

int64_t TlsRecords::LastRevision() const {
  int64_t last = 0;
  for (const auto& [key, revision] : revisions) last = std::max(last, revision);
  return last;
}

Strings TlsRecords::OperatorsRecords() const {
  Strings keys;
  if (settings) keys.emplace_back(kTlsSettingsKey);
  for (const auto& [name, certificate] : certificates) {
    if (certificate.acme.empty()) keys.push_back(kCertificatesPrefix + name);
  }
  for (std::string& key : keys) key.erase(0, sizeof(kTlsPrefix) - 1);
  return keys;
}

const Certificate* TlsRecords::CertificateFor(const std::string& domain) const {
  const auto exact = certificates.find(domain);
  const auto wildcard =
      certificates.find("*" + domain.substr(std::min(domain.find('.'), domain.size())));
  const bool has_exact = exact != certificates.end();
  if (wildcard != certificates.end() && !(has_exact && exact->second.acme.empty())) {
    return &wildcard->second;
  }
  return has_exact ? &exact->second : nullptr;
}

absl::Status Validate(const TlsSettings& settings) {
  for (const std::string& proxy : settings.trusted_proxies) {
    if (Subnet::Parse(proxy)) continue;
    if (std::ranges::count(proxy, ':') > 1) {
      return absl::InvalidArgumentError(
          "the hosts serve domains only over IPv4, so leave out the trusted proxy " +
          Quoted(proxy));
    }
    return absl::InvalidArgumentError("the trusted proxy " + Quoted(proxy) +
                                      " must be an IPv4 address, or a network such as 10.0.0.0/8");
  }
  if (settings.proxy_protocol && settings.trusted_proxies.empty()) {
    return absl::InvalidArgumentError("--proxy-protocol needs --trusted-proxy");
  }
  if (settings.acme.empty()) return absl::OkStatus();
  if (!settings.acme.starts_with("https://") || !HasOnly(settings.acme, "-._~:/[]%")) {
    return absl::InvalidArgumentError("--acme must be an https URL, or none");
  }
  // lego names a directory after it.
  if (settings.email.find('@', 1) == std::string::npos || !HasOnly(settings.email, "@-._+'")) {
    return absl::InvalidArgumentError("the CA needs a contact; give an address with --email");
  }
  return absl::OkStatus();
}

std::string Encode(const TlsSettings& settings) { return EncodeRecord(settings); }
std::string Encode(const SealedKey& account) { return EncodeRecord(account); }
std::string Encode(const Certificate& certificate) { return EncodeRecord(certificate); }
std::string Encode(const Order& order) { return EncodeRecord(order); }

absl::StatusOr<SealedKey> DecodeAcmeAccount(const std::string& text) {
  return DecodeRecord<SealedKey>(text);
}

}  // namespace stele::fleet
