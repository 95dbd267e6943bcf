// The text form of a txn: compares, the requests for success and those for failure, one a line,
// with an empty line behind each of the three.
//
// Errors carry their exit code (exit_status.h).
#pragma once

#include <cstdint>
#include <iosfwd>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"

namespace stele::cli {

// etcdctl ignores what follows a complete comparison, request or transaction.
enum class Surplus : std::uint8_t { kIgnored, kRefused };

// `mod("key") > "12"`, `value("key") = "text"`; see `stele help txn`.
absl::StatusOr<etcdserverpb::Compare> ParseCompare(const std::string& line,
                                                   Surplus surplus = Surplus::kIgnored);

// `put key "a value" --lease=1a`, `get key --prefix`, `del key`.
absl::StatusOr<etcdserverpb::RequestOp> ParseRequest(const std::string& line,
                                                     Surplus surplus = Surplus::kIgnored);

// The words of a line: bare, 'single' or "double" quoted with escapes; those must be right.
absl::StatusOr<std::vector<std::string>> SplitWords(const std::string& line);

// An error of these functions without the line that it repeats, which may have a value.
absl::Status WithoutLine(const absl::Status& status);

// Reads all three parts. With `prompts`, each is announced there first.
absl::StatusOr<etcdserverpb::TxnRequest> ReadTxn(std::istream& input, std::ostream* prompts,
                                                 Surplus surplus = Surplus::kIgnored);

}  // namespace stele::cli
