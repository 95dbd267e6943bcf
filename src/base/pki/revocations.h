// Which client certificates of the cluster's own CAs are revoked. No clock takes part.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace stele::pki {

struct ClientIdentity {
  std::string user;
  // The ID of the first key. Renewals inherit it, so one revocation covers them all.
  std::string id;
  // The user's generation when the certificate was signed.
  std::uint64_t generation = 0;
};

struct Revocations {
  std::set<std::string> ids;
  // By user. Raising it also revokes certificates of which the cluster has no record.
  std::map<std::string, std::uint64_t> generations;

  std::uint64_t GenerationOf(const std::string& user) const {
    const auto found = generations.find(user);
    return found == generations.end() ? 0 : found->second;
  }
  bool Covers(const ClientIdentity& client) const {
    return ids.contains(client.id) || client.generation < GenerationOf(client.user);
  }
  bool operator==(const Revocations&) const = default;
};

}  // namespace stele::pki
