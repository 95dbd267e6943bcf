// txn.
#include <iostream>
#include <memory>

#include "src/command/command.h"
#include "src/command/exit_status.h"
#include "src/command/terminal.h"
#include "src/command/typed_flags.h"
#include "src/stele/etcd/advice.h"
#include "src/stele/etcd/txn_text.h"

namespace stele::cli {
namespace {

absl::Status RunTxn(bool interactive, Session& session, const std::vector<std::string>& arguments) {
  if (!arguments.empty()) {
    return Failure(kExitBadArguments, "txn command does not accept argument");
  }
  if (absl::Status refused = session.Refuse(Format::kTable); !refused.ok()) return refused;
  auto request = ReadTxn(std::cin, interactive ? &std::cout : nullptr,
                         IsEtcdctl(session) ? Surplus::kIgnored : Surplus::kRefused);
  if (!request.ok()) {
    const bool shows_line = IsEtcdctl(session) || IsPersonLooking(false);
    return shows_line ? request.status() : WithoutLine(request.status());
  }
  auto client = session.client();
  if (!client.ok()) return client.status();
  auto response = (*client)->Txn(*request, session.call_options());
  if (!response.ok()) return KeyFailure(session, response.status(), GrantsOf(*request));
  Session::Write(session.MakePrinter()->Txn(*response));
  return absl::OkStatus();
}

Runner PrepareTxn(FlagSet& set) {
  auto interactive = std::make_shared<bool>(false);
  set.Add("interactive", interactive.get(), "Prompt for each part of the transaction");
  set.Shorthand('i');
  return [interactive](Session& session, const std::vector<std::string>& arguments) {
    return RunTxn(*interactive, session, arguments);
  };
}

}  // namespace

std::vector<Command> TxnCommands() {
  return {
      {"txn", "", "Runs requests atomically, depending on comparisons",
       "Reads three parts from standard input, each ended by an empty line: the compares, the\n"
       "requests to run if all of them succeed, and the requests to run otherwise.\n\n"
       "  stele txn <<'END'\n"
       "  mod(\"lock\") = \"0\"\n\n"
       "  put lock \"held by me\"\n\n"
       "  get lock\n\n"
       "  END\n\n"
       "A compare is `target(\"key\") op \"value\"` with the targets value, version, create, mod "
       "and\n"
       "lease and the operators =, !=, < and >. Requests are get, put and del with their flags.\n",
       PrepareTxn}};
}

}  // namespace stele::cli
