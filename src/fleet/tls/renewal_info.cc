#include "src/fleet/tls/renewal_info.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "src/base/curl/client.h"
#include "src/command/system/files.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/tls/pem.h"
#include "src/fleet/tls/renewal.h"

namespace stele::fleet::tls {
namespace {

// An empty object after any failure, which leaves the renewal to the certificate's dates.
Json GetFromCa(const std::string& url, const std::string& ca_file) {
  constexpr size_t kMaxBytes = 64 << 10;
  const auto client = curl::Client::Create();
  if (!client.ok() || !url.starts_with("https://")) return Json::object();
  (*client)->Set(CURLOPT_TIMEOUT, 30L);
  std::string body;
  (*client)->Perform({.url = url,
                      .headers = {"User-Agent: stele-agent"},
                      .ca_file = ca_file,
                      .on_data = [&body](std::string_view bytes) {
                        return body.append(bytes).size() <= kMaxBytes;
                      }});
  const Json json = Json::parse(body, nullptr, /*allow_exceptions=*/false);
  return json.is_object() ? json : Json::object();
}

}  // namespace

void AskForEarlyRenewals(const OrderSite& site, const TlsRecords& records) {
  const TlsSettings& settings = *records.settings;
  const std::string ca_file = settings.acme_ca.empty() ? "" : site.state_directory / "acme/~ca.pem";
  if (!ca_file.empty() && !WriteAtomically(ca_file, settings.acme_ca).ok()) return;
  std::string url;
  if (!FromJson(GetFromCa(settings.acme, ca_file)["renewalInfo"], url).empty()) return;
  for (auto [name, certificate] : records.certificates) {
    const absl::Time planned = RenewalTime(certificate);
    if (certificate.acme != settings.acme || planned <= absl::Now()) continue;
    Json window =
        GetFromCa(absl::StrCat(absl::StripSuffix(url, "/"), "/", RenewalIdOf(certificate.chain)),
                  ca_file)["suggestedWindow"];
    absl::Time end;
    if (!window.is_object() || !FromJson(window["start"], certificate.renew_at).empty() ||
        !FromJson(window["end"], end).empty() || planned <= end) {
      continue;
    }
    site.info("the CA asks for an early renewal of " + name);
    const std::string key = kCertificatesPrefix + name;
    CommitTransaction(*site.client, {{{key, Guard::Field::kModRevision, records.RevisionOf(key)}},
                                     {{key, Encode(certificate)}}})
        .IgnoreError();
  }
}

}  // namespace stele::fleet::tls
