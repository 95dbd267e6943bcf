// Words of steled's command line, and the texts that its values have.
#include <string>
#include <vector>

#include "src/base/url.h"
#include "src/raft/check.h"
#include "src/server/auth/jwt.h"
#include "src/server/flags/command_words.h"
#include "src/server/flags/flag_value.h"
#include "src/server/flags/go_value.h"
#include "src/storage/member/founding.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

void CheckWords(std::string_view text) {
  std::vector<std::string> words;
  while (!text.empty()) {
    words.emplace_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  const auto parsed = ParseWords(words);
  if (!parsed.ok()) return;
  for (const GivenFlag& flag : parsed->flags) {
    const auto value = CanonicalValue(*flag.row, flag.value);
    STELE_CHECK(value.ok());
    STELE_CHECK(*CanonicalValue(*flag.row, *value) == *value);
  }
}

void CheckValues(std::string_view text) {
  if (const auto number = ParseGoInt(text); number.ok()) {
    STELE_CHECK(*ParseGoInt(std::to_string(*number)) == *number);
  }
  if (const auto number = ParseGoUint(text); number.ok()) {
    STELE_CHECK(*ParseGoUint(std::to_string(*number)) == *number);
  }
  if (const auto duration = ParseGoDuration(text); duration.ok()) {
    STELE_CHECK(*ParseGoDuration(absl::FormatDuration(*duration)) == *duration);
  }
  if (const auto url = ParseUrl(text); url.ok()) {
    const auto again =
        ParseUrl(url->socket_path.empty() ? (url->tls ? "https://" : "http://") + url->HostPort()
                                          : (url->tls ? "unixs://" : "unix://") + url->socket_path);
    STELE_CHECK(again.ok() && again->host == url->host && again->port == url->port);
    STELE_CHECK(again->tls == url->tls && again->socket_path == url->socket_path);
  }
  if (const auto members = ParseInitialCluster(text); members.ok()) {
    for (const InitialMember& member : *members) {
      if (member.name.empty()) continue;  // there may be several, and none of them is this one
      STELE_CHECK(CheckIsFounder(*members, member.name, member.peer_urls).ok());
    }
  }
  ParseAuthToken(text).IgnoreError();
}

void Run(std::string_view input) {
  CheckWords(input);
  CheckValues(input);
}

const fuzz::Registration kTarget("flags", Run);

}  // namespace
}  // namespace stele::server
