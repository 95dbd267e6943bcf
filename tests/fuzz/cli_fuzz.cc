// Texts that `stele` reads: transactions, quoted strings, durations, addresses.
#include <sstream>
#include <string>

#include "src/base/text/time_text.h"
#include "src/client/endpoints.h"
#include "src/command/go_text.h"
#include "src/raft/check.h"
#include "src/stele/etcd/txn_text.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::cli {
namespace {

void CheckQuotes(const std::string& text) {
  const std::string quoted = Quote(text);
  const auto back = Unquote(quoted);
  STELE_CHECK(back.ok() && back->first == text && back->second == quoted.size());
  if (const auto given = Unquote(text); given.ok()) {
    STELE_CHECK(given->second <= text.size());
    STELE_CHECK(Unquote(Quote(given->first))->first == given->first);
  }
  // As a word of a transaction it stays what it is.
  const auto words = SplitWords("put " + quoted + " x");
  STELE_CHECK(words.ok() && words->size() == 3 && (*words)[1] == text);
}

void CheckNumbers(const std::string& text) {
  if (const auto duration = text::ParseGoDuration(text); duration.ok()) {
    const auto again = text::ParseGoDuration(DurationText(*duration));
    STELE_CHECK(again.ok() && *again == *duration);
  }
  for (const int base : {0, 10, 16}) ParseInt(text, base).IgnoreError();
  ParseHexId(text).IgnoreError();
}

void Run(std::string_view input) {
  const std::string text(input);
  CheckQuotes(text);
  CheckNumbers(text);
  std::istringstream lines(text);
  ReadTxn(lines, nullptr).IgnoreError();
  if (const auto endpoints = client::ParseEndpoints(text); endpoints.ok()) {
    for (const client::Endpoint& endpoint : *endpoints) {
      // The authority of a socket is a file name, which is no endpoint by itself.
      const std::string& again = endpoint.socket_path.empty() ? endpoint.authority : endpoint.text;
      STELE_CHECK(client::ParseEndpoint(again)->authority == endpoint.authority);
    }
  }
}

const fuzz::Registration kTarget("cli", Run);

}  // namespace
}  // namespace stele::cli
