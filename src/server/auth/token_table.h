// The simple tokens that count on this member. That a token was granted is told to every member by
// the log, which holds its hash only; how long it lives is every member's own opinion: from its
// last use here.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "src/server/runtime/clock.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// 16 letters that nobody can guess; the token is these, a dot, and the index of its entry.
std::string NewTokenLetters();
std::string TokenOf(std::string_view letters, raft::Index index);
std::string HashToken(std::string_view letters);

struct ParsedToken {
  std::string_view letters;
  raft::Index index;
};
// nullopt: this was never a simple token.
std::optional<ParsedToken> ParseToken(std::string_view token);

class TokenTable {
 public:
  // `clock` outlives this. Tokens that were granted up to `ignored_up_to`, in entries that a
  // restart applies once more, may have ended long ago and do not count.
  TokenTable(const Clock* clock, absl::Duration ttl, raft::Index ignored_up_to = {})
      : clock_(clock), ttl_(ttl), ignored_up_to_(ignored_up_to) {}

  void Apply(const std::vector<storage::TokenChange>& changes);
  // The store was replaced: who knows what became of the users meanwhile.
  void Clear();

  // Whose token it is; its life begins anew. nullopt: nobody's (any more).
  std::optional<std::string> Use(const ParsedToken& token);

  std::size_t size() const;

 private:
  struct Token {
    std::string user;
    raft::Index index;
    absl::Duration ends_at;
  };
  void DropExpired(absl::Duration now);

  const Clock* const clock_;
  const absl::Duration ttl_;
  const raft::Index ignored_up_to_;
  mutable std::mutex mutex_;                        // guards what follows
  absl::flat_hash_map<std::string, Token> tokens_;  // by hash
  std::size_t look_at_size_ = 64;                   // when to look for expired ones
};

}  // namespace stele::server
