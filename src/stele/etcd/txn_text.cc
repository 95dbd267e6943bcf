#include "src/stele/etcd/txn_text.h"

#include <algorithm>
#include <cstring>
#include <istream>
#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/utf8.h"
#include "src/command/exit_status.h"
#include "src/command/flags.h"
#include "src/command/go_text.h"
#include "src/stele/etcd/kv_requests.h"

namespace stele::cli {
namespace {

using etcdserverpb::Compare;
using etcdserverpb::RequestOp;

constexpr char kBlanks[] = " \t\f\r";

absl::Status InvalidInput(const std::string& message) {
  return Failure(kExitInvalidInput, message);
}

constexpr char kProblemPayload[] = "stele.problem";

// `shown` is made from the input.
absl::Status InvalidLine(const std::string& problem, const std::string& shown) {
  absl::Status status = InvalidInput(absl::StrCat(problem, ": ", shown));
  status.SetPayload(kProblemPayload, absl::Cord(problem));
  return status;
}

// The parts of `target("key") op "value"`, as far as they could be read.
struct ComparisonParts {
  std::string target;
  std::string key;
  std::string op;
  std::string value;
  bool complete = false;
  bool has_surplus = false;
};

// Takes a string in double quotes or backquotes from `rest`, as Go's Sscanf does for %q.
bool TakeQuoted(std::string_view* rest, std::string* text) {
  rest->remove_prefix(LeadingSpaceLength(*rest));
  if (rest->starts_with('`')) {
    const size_t closing = rest->find('`', 1);
    if (closing == std::string_view::npos) return false;
    *text = rest->substr(1, closing - 1);
    rest->remove_prefix(closing + 1);
    return true;
  }
  const auto quoted = Unquote(*rest);
  if (!quoted.ok()) return false;
  *text = quoted->first;
  rest->remove_prefix(quoted->second);
  return true;
}

ComparisonParts SplitComparison(const std::string& line, size_t parenthesis) {
  ComparisonParts parts;
  parts.target = line.substr(0, parenthesis);
  std::string_view rest = std::string_view(line).substr(parenthesis + 1);
  if (!TakeQuoted(&rest, &parts.key) || !rest.starts_with(')')) return parts;
  const size_t space = LeadingSpaceLength(rest.substr(1));
  if (space == 0) return parts;
  rest.remove_prefix(1 + space);
  while (!rest.empty() && LeadingSpaceLength(rest) == 0) {
    parts.op += rest.front();
    rest.remove_prefix(1);
  }
  parts.complete = TakeQuoted(&rest, &parts.value);
  parts.has_surplus = !TrimSpace(rest).empty();
  return parts;
}

// Sets what is compared and with what; NotFound for an unknown target, InvalidArgument for a value
// that is no number where one is needed.
absl::Status SetTarget(const ComparisonParts& parts, Compare& compare) {
  const std::string& target = parts.target;
  if (target == "val" || target == "value") {
    compare.set_target(Compare::VALUE);
    compare.set_value(parts.value);
    return absl::OkStatus();
  }
  const bool is_lease = target == "lease";
  const auto number = ParseInt(parts.value, is_lease ? 16 : 10);
  if (target == "ver" || target == "version") {
    compare.set_target(Compare::VERSION);
    compare.set_version(number.value_or(0));
  } else if (target == "c" || target == "create") {
    compare.set_target(Compare::CREATE);
    compare.set_create_revision(number.value_or(0));
  } else if (target == "m" || target == "mod") {
    compare.set_target(Compare::MOD);
    compare.set_mod_revision(number.value_or(0));
  } else if (is_lease) {
    compare.set_target(Compare::LEASE);
    compare.set_lease(number.value_or(0));
  } else {
    return absl::NotFoundError("unknown target");
  }
  return number.status();
}

bool SetResult(const std::string& op, Compare& compare) {
  if (op == "=") {
    compare.set_result(Compare::EQUAL);
  } else if (op == "!=") {
    compare.set_result(Compare::NOT_EQUAL);
  } else if (op == ">") {
    compare.set_result(Compare::GREATER);
  } else if (op == "<") {
    compare.set_result(Compare::LESS);
  } else {
    return false;
  }
  return true;
}

// Flags that a request inside a txn does not know make the whole line invalid.
template <typename Flags>
absl::StatusOr<Arguments> ParseFlags(const std::string& line, std::vector<std::string> words,
                                     Flags& flags, Surplus surplus) {
  FlagSet set;
  flags.Register(set);
  words.erase(words.begin());
  auto arguments = set.Parse(words);
  if (!arguments.ok()) return InvalidLine("invalid txn request", line);
  if (arguments->size() > 2 && surplus == Surplus::kRefused) {
    return InvalidLine("a request has too many words, so put text with spaces in quotes", line);
  }
  return arguments;
}

template <typename Item, typename Parse>
absl::Status ReadPart(std::istream& input, std::ostream* prompts, const char* prompt, Parse parse,
                      Surplus surplus, google::protobuf::RepeatedPtrField<Item>& items) {
  if (prompts != nullptr) *prompts << prompt << std::endl;
  while (true) {
    std::string text;
    if (!std::getline(input, text) || input.eof()) {
      const std::string part(prompt, std::strcspn(prompt, "(:"));
      return InvalidInput(absl::StrCat(
          "the input ended before the empty line that closes the ",
          absl::StripAsciiWhitespace(part),
          "; a transaction is compares, success requests and failure requests, each followed by an "
          "empty line"));
    }
    // Editors on Windows start a file with a byte order mark.
    if (text.starts_with("\xef\xbb\xbf")) text.erase(0, 3);
    const std::string line(TrimSpace(text));
    if (line.empty()) return absl::OkStatus();
    auto item = parse(line, surplus);
    if (!item.ok()) return item.status();
    *items.Add() = *std::move(item);
  }
}

}  // namespace

absl::StatusOr<std::vector<std::string>> SplitWords(const std::string& line) {
  std::vector<std::string> words;
  size_t at = 0;
  while ((at = line.find_first_not_of(kBlanks, at)) != std::string::npos) {
    size_t end = std::min(line.find_first_of(kBlanks, at), line.size());
    std::string word = line.substr(at, end - at);
    if (line[at] == '\'') {
      const size_t closing = line.find('\'', at + 1);
      if (closing != std::string::npos) {
        word = line.substr(at + 1, closing - at - 1);
        end = closing + 1;
      }
    } else if (line[at] == '"') {
      // Half a word must not become a value.
      auto quoted = Unquote(line.substr(at));
      if (!quoted.ok()) {
        return InvalidLine("invalid syntax, from here on", line.substr(at));
      }
      word = quoted->first;
      end = at + quoted->second;
    }
    words.push_back(word);
    at = end;
  }
  return words;
}

absl::StatusOr<Compare> ParseCompare(const std::string& line, Surplus surplus) {
  const std::string malformed = "malformed comparison";
  const size_t parenthesis = line.find('(');
  if (parenthesis == std::string::npos) return InvalidLine(malformed, line);
  const ComparisonParts parts = SplitComparison(line, parenthesis);
  if (!parts.complete) {
    return InvalidLine(malformed, absl::StrCat(line, "; got ", parts.target, "(", Quote(parts.key),
                                               ") ", parts.op, " ", Quote(parts.value)));
  }
  if (parts.has_surplus && surplus == Surplus::kRefused) {
    return InvalidLine("a line takes one comparison, and all lines must hold", line);
  }
  Compare compare;
  compare.set_key(parts.key);
  const absl::Status target = SetTarget(parts, compare);
  if (absl::IsNotFound(target)) {
    return InvalidLine(malformed, absl::StrCat(line, " (unknown target ", parts.target, ")"));
  }
  if (!SetResult(parts.op, compare)) {
    return InvalidLine(malformed, absl::StrCat(line, " (unknown operator ", parts.op, ")"));
  }
  if (!target.ok()) return InvalidLine("invalid txn compare request", line);
  return compare;
}

absl::StatusOr<RequestOp> ParseRequest(const std::string& line, Surplus surplus) {
  const absl::StatusOr<std::vector<std::string>> split = SplitWords(line);
  if (!split.ok()) return split.status();
  const std::vector<std::string>& words = *split;
  if (words.size() < 2) return InvalidLine("invalid txn compare request", line);
  const std::string& command = words[0];
  RequestOp operation;
  if (command == "get") {
    GetFlags flags;
    auto arguments = ParseFlags(line, words, flags, surplus);
    if (!arguments.ok()) return arguments.status();
    auto request = BuildRange(flags, *arguments);
    if (!request.ok()) return request.status();
    *operation.mutable_request_range() = *std::move(request);
    return operation;
  }
  if (command == "put") {
    PutFlags flags;
    auto arguments = ParseFlags(line, words, flags, surplus);
    if (!arguments.ok()) return arguments.status();
    auto request = BuildPut(flags, *arguments, [] { return std::string(); });
    if (!request.ok()) return request.status();
    *operation.mutable_request_put() = *std::move(request);
    return operation;
  }
  if (command == "del") {
    DeleteFlags flags;
    auto arguments = ParseFlags(line, words, flags, surplus);
    if (!arguments.ok()) return arguments.status();
    auto request = BuildDelete(flags, *arguments);
    if (!request.ok()) return request.status();
    *operation.mutable_request_delete_range() = *std::move(request);
    return operation;
  }
  return InvalidLine("invalid txn request", line);
}

absl::Status WithoutLine(const absl::Status& status) {
  const auto problem = status.GetPayload(kProblemPayload);
  if (!problem) return status;
  return InvalidInput(std::string(*problem) + "; run this on a terminal to see the line");
}

absl::StatusOr<etcdserverpb::TxnRequest> ReadTxn(std::istream& input, std::ostream* prompts,
                                                 Surplus surplus) {
  etcdserverpb::TxnRequest txn;
  absl::Status part =
      ReadPart(input, prompts, "compares:", ParseCompare, surplus, *txn.mutable_compare());
  if (!part.ok()) return part;
  part = ReadPart(input, prompts, "success requests (get, put, del):", ParseRequest, surplus,
                  *txn.mutable_success());
  if (!part.ok()) return part;
  part = ReadPart(input, prompts, "failure requests (get, put, del):", ParseRequest, surplus,
                  *txn.mutable_failure());
  if (!part.ok()) return part;
  // Only what has arrived counts, because the writer may keep the input open.
  for (char next = 0; surplus == Surplus::kRefused && input.readsome(&next, 1) == 1;) {
    if (!absl::ascii_isspace(static_cast<unsigned char>(next))) {
      return InvalidInput(
          "the input goes on after the failure requests; look for an empty line too many");
    }
  }
  return txn;
}

}  // namespace stele::cli
