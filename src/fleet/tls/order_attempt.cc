#include "src/fleet/tls/order_attempt.h"

#include <algorithm>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/store/fleet_state.h"
#include "src/fleet/tls/lego.h"
#include "src/fleet/tls/pem.h"
#include "src/fleet/tls/renewal.h"

namespace stele::fleet::tls {
namespace {

constexpr absl::Duration kProxyPatience = absl::Seconds(5);
// Ordering again would count against the CA's limits.
constexpr absl::Duration kSavePatience = absl::Minutes(30);

Guard Unchanged(const TlsRecords& records, const std::string& key) {
  return {key, Guard::Field::kModRevision, records.RevisionOf(key)};
}

// Adds a new account to `claim` if there is none for this secret key.
absl::StatusOr<Account> AccountFor(client::Client& client, const SecretKey& secret,
                                   Transaction& claim) {
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(client, kAcmeAccountKey));
  absl::StatusOr<SealedKey> sealed = DecodeAcmeAccount(entry.value.value_or(""));
  absl::StatusOr<Account> account = sealed.ok() ? OpenAccount(*sealed, secret) : sealed.status();
  if (account.ok()) return account;
  if (sealed = NewAccountKey(secret); !sealed.ok()) return sealed.status();
  claim.Append({{{kAcmeAccountKey, Guard::Field::kModRevision, entry.mod_revision}},
                {{kAcmeAccountKey, Encode(*sealed)}}});
  return OpenAccount(*sealed, secret);
}

// The CA may ask any host. One that is too slow must not prevent the attempt, though.
void AwaitProxies(client::Client& client, int64_t revision) {
  for (const client::TimeLimit limit(kProxyPatience); !limit.IsOver();) {
    absl::SleepFor(absl::Milliseconds(300));
    const absl::StatusOr<Changes> records = ReadSnapshot(client, kHostsPrefix);
    if (!records.ok()) continue;
    FleetState state;
    state.Apply(*records);
    if (std::ranges::none_of(state.hosts, [revision](const auto& each) {
          const std::optional<Host>& host = each.second.host;
          return host && !host->subnet.empty() && host->network.tls_revision < revision;
        })) {
      return;
    }
  }
}

// Stores an account that the CA knows in place of `unknown`, unless another attempt has just done
// so.
absl::StatusOr<Account> ReplaceAccount(const OrderSite& site, const SecretKey& secret,
                                       const TlsSettings& settings, const Account& unknown,
                                       absl::Duration timeout) {
  static std::mutex mutex;  // a CA limits the number of new accounts
  const std::lock_guard lock(mutex);
  Transaction unused;
  absl::StatusOr<Account> stored = AccountFor(*site.client, secret, unused);
  if (!stored.ok() || stored->thumbprint != unknown.thumbprint) return stored;
  const auto key = RegisterWithLego(settings, site.state_directory / "acme/~account", timeout);
  STELE_TRY_ASSIGN(const SealedKey sealed, key.ok() ? SealAccountKey(*key, secret) : key.status());
  const auto saved = CommitTransaction(*site.client, {{}, {{kAcmeAccountKey, Encode(sealed)}}});
  return saved.ok() ? OpenAccount(sealed, secret) : saved.status();
}

absl::Status CommitPatiently(client::Client& client, const Transaction& transaction) {
  for (const client::TimeLimit limit(kSavePatience);; absl::SleepFor(absl::Seconds(1))) {
    absl::Status status = CommitTransaction(client, transaction).status();
    if (status.ok() || limit.IsOver()) return status;
  }
}

}  // namespace

bool AttemptOrder(const OrderSite& site, const SecretKey& secret, const TlsRecords& records,
                  const std::string& domain) {
  const std::string order_key = kOrdersPrefix + domain;
  const std::string certificate_key = kCertificatesPrefix + domain;
  Transaction claim = {{Unchanged(records, kTlsSettingsKey), Unchanged(records, order_key),
                        Unchanged(records, certificate_key)}};
  absl::StatusOr<Account> account = AccountFor(*site.client, secret, claim);
  if (!account.ok()) return true;
  Order order = Claimed(records, domain, site.host, absl::Now());
  order.thumbprint = account->thumbprint;
  claim.writes.push_back({order_key, Encode(order)});
  const absl::Duration end = client::BootTime() + AttemptTime(records, domain);
  absl::StatusOr<Outcome> claimed = CommitTransaction(*site.client, claim);
  if (!claimed.ok() || !claimed->succeeded) return true;
  site.info("ordering a certificate for " + domain);
  if (!records.orders.contains(domain) ||
      records.orders.at(domain).thumbprint != order.thumbprint) {
    AwaitProxies(*site.client, claimed->revision);
  }
  const auto run = [&] {
    return RunLego(*records.settings, account->key, domain, site.state_directory / "acme" / domain,
                   end - client::BootTime());
  };
  absl::StatusOr<Issued> issued = run();
  if (absl::IsNotFound(issued.status())) {
    account = ReplaceAccount(site, secret, *records.settings, *account, end - client::BootTime());
    if (account.ok()) {
      order.thumbprint = account->thumbprint;
      claimed = CommitTransaction(*site.client,
                                  {{{order_key, Guard::Field::kModRevision, claimed->revision}},
                                   {{order_key, Encode(order)}}});
      if (!claimed.ok() || !claimed->succeeded) return true;
      AwaitProxies(*site.client, claimed->revision);
    }
    issued = account.ok() ? run() : account.status();
  }
  absl::StatusOr<Certificate> certificate =
      issued.ok() ? SealCertificate(issued->chain, issued->key, domain, secret) : issued.status();
  if (!certificate.ok()) {
    const std::string problem(certificate.status().message());
    site.warn(absl::StrCat("no certificate for ", domain, ": ", problem));
    CommitPatiently(*site.client,
                    {{{order_key, Guard::Field::kModRevision, claimed->revision}},
                     {{order_key, Encode(Failed(records, domain, order, problem, absl::Now()))}}})
        .IgnoreError();
    return true;
  }
  certificate->acme = records.settings->acme;
  const bool is_clock_right = absl::Now() < RenewalTime(*certificate);
  const absl::Status saved = CommitPatiently(
      *site.client, {{Unchanged(records, certificate_key)},
                     {{certificate_key, Encode(*certificate)}, {order_key, std::nullopt}}});
  if (saved.ok()) site.info("got a certificate for " + domain);
  if (!saved.ok()) {
    site.warn(absl::StrCat("cannot store the certificate of ", domain, ": ", saved.message()));
  }
  return is_clock_right;
}

}  // namespace stele::fleet::tls
