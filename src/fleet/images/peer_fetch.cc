#include "src/fleet/images/peer_fetch.h"

#include <algorithm>
#include <random>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

PeerFetch::PeerFetch(PeerAccess access, const BlobStore* blobs, std::string id, std::string from)
    : access_(std::move(access)), blobs_(*blobs), id_(std::move(id)), from_(std::move(from)) {}

absl::Status PeerFetch::FindPeers() {
  constexpr size_t kMaxPeers = 8;
  STELE_TRY_ASSIGN(const Changes records, ReadSnapshot(*access_.client, kHostsPrefix));
  FleetState state;
  state.Apply(records);
  for (const auto& [name, stored] : state.hosts) {
    if (name != access_.host && stored.host &&
        (name == from_ || IsAmong(id_, stored.host->images))) {
      peers_.emplace_back(name, UrlOfAgent(state, name));
    }
  }
  std::ranges::shuffle(peers_, std::mt19937(std::random_device()()));
  peers_.resize(std::min(peers_.size(), kMaxPeers));
  STELE_TRY_ASSIGN(ticket_, WriteTicket(*access_.client, ImageTicketKey, ""));
  return absl::OkStatus();
}

absl::Status PeerFetch::Get(const std::string& digest, const OnProgress& progress) {
  if (blobs_.Has(digest)) return absl::OkStatus();
  if (const absl::Status found = ticket_ ? absl::OkStatus() : FindPeers(); !found.ok()) {
    return absl::UnknownError("the store cannot tell which hosts have it: " +
                              cli::ShortReason(found));
  }
  if (peers_.empty()) {
    return absl::UnknownError(
        "no host that is up has it; start one that has, or deploy again with --build");
  }
  Strings failures;
  while (failures.size() < peers_.size()) {
    absl::Status status = GetFrom(peers_.front().second, digest, progress);
    if (status.ok() || absl::IsResourceExhausted(status) || absl::IsCancelled(status)) {
      return status;
    }
    failures.push_back(absl::StrCat("from ", peers_.front().first, ": ", status.message()));
    std::rotate(peers_.begin(), peers_.begin() + 1, peers_.end());
  }
  return absl::UnknownError(absl::StrJoin(failures, "; "));
}

absl::Status PeerFetch::GetFrom(const std::string& url, const std::string& digest,
                                const OnProgress& progress) const {
  constexpr size_t kWrittenAtOnce = 1 << 20;
  STELE_TRY_ASSIGN(const auto agent, AgentClient::For(url, *access_.connection, ticket_->secret));
  const std::filesystem::path scratch = blobs_.ScratchOf(Sha256Hex(ticket_->secret), digest);
  absl::Status status;
  int64_t total = 0;
  int64_t written = 0;
  std::string pending;
  const auto flush = [&] {
    status = blobs_.Append(scratch, written, pending);
    written += std::ssize(std::exchange(pending, ""));
    if (status.ok()) status = progress("fetching " + ShortId(digest), written, total);
    return status.ok();
  };
  const auto take = [&](std::string_view bytes) {
    if (written == 0 && pending.empty()) {
      total = agent->ContentLength();
      status =
          total < 0 ? absl::UnknownError("it does not tell the size") : blobs_.CheckRoom(total);
    }
    return status.ok() && (pending.append(bytes).size() < kWrittenAtOnce || flush());
  };
  const auto called = agent->Call({.path = "/v1/images/blob?digest=" + digest, .on_data = take});
  status.Update(called.status());
  if (status.ok() && flush()) return blobs_.Commit(scratch, digest);
  unlink(scratch.c_str());
  return status;
}

}  // namespace stele::fleet
