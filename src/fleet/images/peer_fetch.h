// Fetches the parts of a pushed image from the agents that have it.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/fleet/images/blob_store.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// How an agent reaches the store and the other agents. All outlive their user.
struct PeerAccess {
  std::string host;
  client::Client* client;
  const cli::GlobalFlags* connection;
};

class PeerFetch {
 public:
  // `from` is a host that has the image although its record may not say so yet, or empty.
  PeerFetch(PeerAccess access, const BlobStore* blobs, std::string id, std::string from);

  // Does nothing, and needs no store, if the host has that part.
  absl::Status Get(const std::string& digest, const OnProgress& progress);

 private:
  absl::Status FindPeers();
  absl::Status GetFrom(const std::string& url, const std::string& digest,
                       const OnProgress& progress) const;

  const PeerAccess access_;
  const BlobStore& blobs_;
  const std::string id_;
  const std::string from_;
  std::optional<Ticket> ticket_;
  std::vector<std::pair<std::string, std::string>> peers_;  // names and URLs, the next one first
};

}  // namespace stele::fleet
