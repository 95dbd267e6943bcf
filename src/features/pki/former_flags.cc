#include "src/features/pki/former_flags.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/flags/tls_options.h"
#include "src/server/start/used_directory.h"

namespace stele::server {
namespace {

// http becomes https, and unix becomes unixs.
std::vector<std::string> WithTls(std::vector<std::string> urls) {
  for (std::string& url : urls) {
    if (!HasTlsUrl({url})) url.insert(url.find(':'), "s");
  }
  return urls;
}

}  // namespace

void DeclineAdoptionOfTwo(Options* options) {
  const stelepb::BootRecord boot = BootRecordIn(options->data_dir);
  if (std::ranges::count(boot.members(), false, &stelepb::MemberRecord::is_learner) != 2) return;
  const absl::StatusOr<stelepb::MemberRecord> own = FindAdoptingMember(*options);
  if (!options->init && own.ok() && own->is_learner()) return;
  spdlog::error(
      "--adopt is ignored, and this member serves as before, WITHOUT managed TLS: a cluster of two "
      "voters would lose its quorum. Add a third voter before the adoption, or remove one and let "
      "it "
      "join afterwards (secure_cluster.md)");
  options->adopt = options->init = false;
  options->join.clear();
  options->join_token_file.clear();
  options->advertise.clear();
}

std::vector<std::string> DropFormerFlags(Options* options) {
  for (std::string* text :
       {&options->cert_file, &options->key_file, &options->trusted_ca_file,
        &options->client_crl_file, &options->peer_cert_file, &options->peer_key_file,
        &options->peer_client_cert_file, &options->peer_client_key_file,
        &options->peer_trusted_ca_file, &options->peer_crl_file, &options->discovery_srv}) {
    text->clear();
  }
  for (std::vector<std::string>* names :
       {&options->client_cert_allowed_cns, &options->client_cert_allowed_hostnames,
        &options->peer_cert_allowed_cns, &options->peer_cert_allowed_hostnames}) {
    names->clear();
  }
  options->auto_tls = options->peer_auto_tls = options->initial_cluster_given = false;
  options->listen_client_http_urls = WithTls(options->listen_client_http_urls);
  for (const char* flag : {"initial-cluster", "initial-advertise-peer-urls", "listen-peer-urls",
                           "listen-client-urls", "advertise-client-urls"}) {
    options->origins.erase(flag);
  }
  std::vector<std::string> hosts;
  for (const std::string& url : options->advertise_client_urls) {
    if (const auto address = pki::ParseAddress(url); address.ok()) hosts.push_back(address->host);
  }
  return hosts;
}

absl::StatusOr<stelepb::MemberRecord> FindAdoptingMember(const Options& former) {
  const stelepb::BootRecord boot = BootRecordIn(former.data_dir);
  const auto own = std::ranges::find(boot.members(), boot.member_id(), &stelepb::MemberRecord::id);
  if (own != boot.members().end() && !own->peer_urls().empty()) return *own;
  return absl::FailedPreconditionError(fmt::format(
      "--adopt: {} has no member's data. If the cluster has finished its adoption, remove --adopt "
      "and the former flags, and use --join; otherwise first start with only the former flags",
      former.data_dir));
}

absl::StatusOr<pki::Address> AddressForAdoption(const Options& former,
                                                const stelepb::MemberRecord& member) {
  const std::string& url = member.peer_urls(0);
  absl::StatusOr<pki::Address> address = pki::ParseAddress(url);
  if (!address.ok()) {
    return absl::FailedPreconditionError(fmt::format(
        "--adopt: the member's peer URL {} has no host and port; run `stele member update`", url));
  }
  --address->port;
  const auto given = pki::ParseAddress(former.advertise);
  if (!former.advertise.empty() && (!given.ok() || given->Text() != address->Text())) {
    return absl::FailedPreconditionError(fmt::format(
        "--advertise: must be {} or absent until the adoption has finished, because the other "
        "members reach this one at {}",
        address->Text(), url));
  }
  if (!former.Given("listen-peer-urls") && address->Text() != "localhost") {
    return absl::FailedPreconditionError(
        "--adopt: needs the member's former flags, including --listen-peer-urls and those for "
        "TLS, until the adoption has finished");
  }
  return address;
}

void KeepFormerPeerPort(Options former, const stelepb::MemberRecord& member, Options* options) {
  // The port has one former transport, and an address that required TLS must not lose that.
  std::vector<std::string>& urls = former.listen_peer_urls;
  const auto is_used = [&member](const std::string& url) {
    return HasTlsUrl({url}) == HasTlsUrl({member.peer_urls(0)});
  };
  if (std::ranges::any_of(urls, is_used)) std::erase_if(urls, std::not_fn(is_used));
  options->listen_peer_urls = WithTls(urls);
  options->initial_advertise_peer_urls = {member.peer_urls().begin(), member.peer_urls().end()};
  options->former = std::make_shared<const Options>(std::move(former));
}

}  // namespace stele::server
